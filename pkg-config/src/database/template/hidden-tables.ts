// Finds the parts of a template that can define tables or indexes which the readers cannot create.
import { isRecord } from '../../base/checks.js';
import { type Document, documents } from './definition.js';

export function warnSkipped(what: string, reason: string): void {
  console.warn(`snowglobe: skipping ${what}: ${reason}`);
}

/** The tables or indexes of a list. A single object counts as a list. */
export function definitionsIn(value: unknown, owner: string): Document[] {
  const entries = [value ?? []].flat(2);
  for (const entry of entries)
    if (entry && !isRecord(entry)) warnSkipped(`'${String(entry).slice(0, 60)}' in ${owner}`, 'it is not an object');
  return documents(entries);
}

/** For formats whose other fields are not checked. */
export function warnOfOtherIndexes(owner: string, table: Document, known: readonly string[]): void {
  for (const [name, value] of Object.entries(table))
    if (/ind(?:ex|ices)|^[gl]sis?$/i.test(name) && !known.includes(name) && documents([value].flat()).length > 0)
      warnSkipped(`${name} of ${owner}`, 'this field is not supported');
}

/** Whether there is a table or an index at any depth, also in a string of JSON or YAML. */
export function containsTable(value: unknown): boolean {
  return /\bKeySchema\\*"?:|\bType\\*"?: ?\\*"?AWS::(?:DynamoDB::|Serverless::SimpleTable)/i.test(JSON.stringify(value) ?? '');
}

/** Whether a CloudFormation resource that is neither a table nor a nested stack can create a table or an index. */
export function canHideTable(resource: unknown): boolean {
  if (!isRecord(resource)) return Boolean(resource);
  const { Type } = resource;
  if (typeof Type !== 'string') return true;
  if (/::(?:MODULE|StackSet|CloudFormationProvisionedProduct)$/.test(Type)) return true;
  if (/(?:dynamo|ddb).*(?:table|index|gsi)\s*$/i.test(Type)) return true;
  // Their code can create tables, but not during the deployment.
  return containsTable(/::(?:Function|StateMachine)$/.test(Type) ? { ...resource, Properties: undefined } : resource);
}

/** AWS's own transforms add no tables. */
const KNOWN_TRANSFORM = /^AWS::(?:Serverless|LanguageExtensions|SecretsManager|CodeDeployBlueGreen|CodeStar)/;

/** Warns of macros, and of tables that are indented wrongly. */
export function warnOfOtherSections({ Transform, ...sections }: Document): void {
  for (const macro of [Transform ?? []].flat()) {
    const name = String(isRecord(macro) ? macro['Name'] : macro);
    if (!KNOWN_TRANSFORM.test(name)) warnSkipped(`the transform ${name} and any tables that it adds`, 'only AWS can run it');
  }
  for (const [name, value] of Object.entries(sections))
    if (!/^(?:Resources|Mappings|Metadata|Parameters|Description|extensions)$/.test(name) && containsTable(value))
      warnSkipped(`the tables in ${name}`, 'they are not under Resources');
}
