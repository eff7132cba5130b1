// Expands `Fn::Transform` with `AWS::Include` from local files, as `aws cloudformation package` and a deployment would.
import { isRecord } from '../../base/checks.js';
import type { Stack } from './cloudformation.js';
import { type Document, section } from './definition.js';
import { warnSkipped } from './hidden-tables.js';
import { type Budget, DEPTH_MAX, tooDeep } from './limits.js';

/** Warns of the other transforms wherever they can hide a table or an index. */
export function withIncludes({ template, directory }: Stack, budget: Budget, isRelevant: (type: unknown) => boolean): Document {
  const read = (transform: unknown, path: readonly string[]): unknown => {
    const name = isRecord(transform) ? transform['Name'] : transform;
    const { Location } = section(transform, 'Parameters');
    const isInclude = name === 'AWS::Include';
    const file = isInclude && typeof Location === 'string' ? Location : undefined;
    const content = file === undefined || /^\w+:\/\//.test(file) ? undefined : directory?.read(file);
    if (typeof content === 'object') return content;
    warnSkipped(
      `Fn::Transform (${name}) in ${path.join('.') || 'the template'} and any tables or indexes that it adds`,
      isInclude ? `${file ?? 'its location'} is not a JSON or YAML file beside the template's file` : 'only AWS can run it',
    );
    return undefined;
  };

  const expand = (node: unknown, path: readonly string[], depth: number): unknown => {
    if (depth === DEPTH_MAX) throw tooDeep(budget.subject);
    budget.spend(1);
    if (Array.isArray(node)) return node.map((element) => expand(element, path, depth + 1));
    if (!isRecord(node) || (path.length === 1 && !SECTIONS.includes(path[0]!))) return node;
    if (path[0] === 'Resources' && path.length === 2 && 'Type' in node && !isRelevant(node['Type'])) return node;
    const { 'Fn::Transform': transforms = [], ...own } = node;
    const included = [transforms].flat().map((transform) => expand(read(transform, path), path, depth + 1));
    const entries = Object.entries(own).map(([name, value]) => [name, expand(value, [...path, name], depth + 1)] as const);
    // Within a table, a missing value stays a function, so that the resolver rejects it if it is needed.
    if (entries.length === 0 && included.length === 1) return included[0] ?? (path.length > 2 ? node : undefined);
    const merged = new Map<string, unknown>();
    for (const [name, value] of [...included.flatMap((part) => Object.entries(part ?? {})), ...entries]) {
      if (merged.has(name)) warnSkipped(`the included ${[...path, name].join('.')}`, 'it is defined twice');
      merged.set(name, value);
    }
    return Object.fromEntries(merged);
  };
  return JSON.stringify(template).includes('"Fn::Transform"') ? ((expand(template, [], 0) ?? {}) as Document) : template;
}

/** The sections on which tables can depend. */
const SECTIONS = ['Resources', 'Mappings', 'Conditions'];
