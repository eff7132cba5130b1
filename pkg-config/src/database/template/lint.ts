// Finds mistakes that the readers accept, such as a misspelt field that leaves TTL disabled.
import { isRecord } from '../../base/checks.js';
import { type Shape, tableShape } from './definition.js';

/** A field whose content is not checked. */
export const ANY = 'text';
export const anyOf = (names: string): Record<string, Shape> => Object.fromEntries(names.split(' ').map((name) => [name, ANY]));

export const documentedAsIgnored = anyOf(
  'ContributorInsightsSpecification KinesisStreamSpecification ResourcePolicy SSESpecification',
);
export const REQUEST = {
  ...tableShape,
  ...documentedAsIgnored,
  TimeToLiveSpecification: anyOf('AttributeName Enabled'),
  PointInTimeRecoverySpecification: anyOf('PointInTimeRecoveryEnabled RecoveryPeriodInDays'),
};

/** The paths of the fields that a shape lacks, or that should be objects. */
function unknownFields(value: unknown, shape: Shape, prefix = ''): string[] {
  if (typeof shape === 'string') return [];
  if (Array.isArray(shape)) return [value].flat().flatMap((element) => unknownFields(element, shape[0], prefix));
  if (value && !isRecord(value)) return [prefix.slice(0, -1)];
  return Object.entries(isRecord(value) ? value : {}).flatMap(([name, field]) => {
    if (field === undefined) return [];
    if (!Object.hasOwn(shape, name)) return [prefix + name];
    return unknownFields(field, (shape as Record<string, Shape>)[name]!, `${prefix}${name}.`);
  });
}

export function ignoredFields(owner: unknown, value: unknown, shape: Shape): string[] {
  return [...new Set(unknownFields(value, shape))].map((field) => `${owner} has the field ${field}, which is ignored`);
}

export function warnOf(mistakes: readonly string[]): void {
  for (const mistake of mistakes) console.warn(`snowglobe: check the template: ${mistake}`);
}

/** Fields of CreateTable and of CloudFormation's properties that have no effect here. */
const UNUSED = /^GlobalTableS|(ContributorInsightsSpecification|ImportSourceSpecification|ResourcePolicy)$/;

/** A misspelt field would leave a table without its protection or its TTL. @throws TypeError */
function rejectUnknownFields(name: unknown, table: object): void {
  const unknown = unknownFields(table, REQUEST).find((field) => !UNUSED.test(field));
  if (unknown !== undefined)
    throw new TypeError(
      `The table ${name} of the template has the unknown or malformed field ${unknown}. Correct or remove it`,
    );
}

/** Returns a message for each mistake in plain table definitions. @throws TypeError for an unknown field in one */
export function lintTemplate(template: unknown): string[] {
  if (typeof template !== 'object') return [];
  const parts: unknown[] = [template].flat();
  const tables = parts.flatMap((part) => (isRecord(part) ? (part['Tables'] ?? part['tables'] ?? part) : [part]));
  const names = new Set<unknown>();
  return tables.flatMap((table: unknown, at) => {
    if (!isRecord(table)) return [`table ${at + 1} is ${String(table)}`];
    const { TableName, KeySchema } = isRecord(table['Table']) ? table['Table'] : table;
    if (KeySchema === undefined) return [];
    // Saved DescribeTable responses have further fields.
    const isRequest = !('Table' in table || 'TableStatus' in table || 'TableArn' in table);
    // So do the tables in the configuration of another tool.
    if (isRequest && parts.includes(table)) rejectUnknownFields(TableName, table);
    const messages = isRequest ? ignoredFields(TableName, table, REQUEST) : [];
    if (names.has(TableName)) messages.push(`${TableName} is defined twice`);
    names.add(TableName);
    return messages;
  });
}
