// Converts a Serverless Framework configuration (serverless.yml) into the CloudFormation stack of its tables.
import { isRecord } from '../../base/checks.js';
import { isRelevantType, isTemplate, type Stack, skipResource } from './cloudformation.js';
import { type Document, section } from './definition.js';
import { containsTable, definitionsIn, warnOfOtherSections, warnSkipped } from './hidden-tables.js';
import { type Budget, checkStructure, DEPTH_MAX, tooDeep } from './limits.js';
import type { OpenNames } from './open-names.js';
import { savedTables } from './saved.js';
import { isFile, Unresolved, Variables } from './variables.js';

export function isServerless(document: Document): boolean {
  const hasFields = 'service' in document || ('provider' in document && 'resources' in document);
  return hasFields && !isTemplate(document) && savedTables(document) === undefined;
}

/** Variables that no table depends on need no value. */
export function serverlessStack(source: Stack, account: string, open: OpenNames, budget: Budget): Stack {
  const { template: config, directory, nested } = source;
  checkStructure(config, budget.subject);
  open.allow(['stage', 'region'], config);
  const variables = new Variables(config, directory, account, open, budget);

  /** The objects of a section, which can be a list of them. */
  const fragments = (node: unknown, depth = 0): Document[] => {
    if (depth === DEPTH_MAX) throw tooDeep(budget.subject);
    const value = variables.at(node);
    if (Array.isArray(value)) return value.flatMap((element) => fragments(element, depth + 1));
    if (!(value instanceof Unresolved)) return definitionsIn(value, 'resources');
    for (const name of value.names) {
      // With its value, the resources may be found. Nobody can supply the content of a file.
      if (isFile(name)) warnSkipped(`\${${name}} and its tables`, 'it cannot be resolved');
      else open.ask(name);
    }
    return [];
  };
  const resources = fragments(config['resources']);
  for (const fragment of resources) warnOfOtherSections(fragment);
  // The sections of the plugins Lift and serverless-plugin-additional-stacks.
  for (const path of [['constructs'], ['custom', 'additionalStacks']]) {
    const text = JSON.stringify(variables.at(config, ...path)) ?? '';
    if (/database\/dynamodb|AWS::DynamoDB::|\$\{file\(/.test(text))
      warnSkipped(`any tables in ${path.join('.')}`, 'plugins are not run');
  }
  for (const [name, value] of Object.entries(config))
    if (name !== 'resources' && containsTable(section(value, 'Resources')) && name !== 'custom')
      warnSkipped(`the tables in ${name}`, 'they are not under resources');

  /** Each entry of a section, with its definitions in all fragments. */
  const entries = (section: string): Map<string, unknown[]> => {
    const found = new Map<string, unknown[]>();
    for (const fragment of resources.flatMap((resource) => fragments(resource[section]))) {
      for (const [name, value] of Object.entries(fragment)) {
        budget.spend(1);
        if (!found.get(name)?.push(value)) found.set(name, [value]);
      }
    }
    return found;
  };
  const combine = (parts: readonly unknown[]): unknown => parts.map((part) => variables.expand(part)).reduce(merge, undefined);

  const template: Record<string, Document> = {};
  for (const section of ['Parameters', 'Conditions', 'Mappings']) {
    template[section] = Object.fromEntries([...entries(section)].map(([name, parts]) => [name, combine(parts)]));
  }
  const extensions = entries('extensions');
  const tables = [...entries('Resources')].flatMap(([id, definitions]) => {
    const parts = id.startsWith('Fn::') ? [] : definitions.flatMap((definition) => fragments(definition));
    const isRelevant = id.startsWith('Fn::') || parts.some((part) => isRelevantType(variables.at(part, 'Type')));
    // A resource without a type overrides one that the framework generates.
    for (const part of isRelevant ? [] : parts)
      if ('Type' in part || 'Fn::Transform' in part || containsTable(part))
        skipResource(id, { ...part, Type: variables.at(part, 'Type') });
    return isRelevant ? [[id, combine([...definitions, ...(extensions.get(id) ?? [])])] as const] : [];
  });
  template['Resources'] = Object.fromEntries(tables);

  const name = variables.at(config, 'provider', 'stackName') ?? `${variables.service}-${variables.stage}`;
  return { template, name: String(name), nested, directory };
}

/** Merges objects field by field. Other values replace earlier ones. */
function merge(earlier: unknown, later: unknown): unknown {
  if (!isRecord(earlier) || !isRecord(later)) return later ?? earlier;
  for (const [name, field] of Object.entries(later)) {
    const value = merge(Object.hasOwn(earlier, name) ? earlier[name] : undefined, field);
    // An assignment to `__proto__` would replace the prototype.
    Object.defineProperty(earlier, name, { value, enumerable: true, configurable: true });
  }
  return earlier;
}
