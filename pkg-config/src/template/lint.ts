// Finds mistakes in plain table definitions that the readers accept, such as a misspelt field that leaves TTL disabled.
import { isRecord } from '../base/checks.js';
import { tableMembers } from './definition.js';

const FIELDS = new Set([...tableMembers, 'TimeToLiveSpecification', 'PointInTimeRecoverySpecification']);

/** Returns a message for each mistake. */
export function lintTemplate(template: unknown): string[] {
  const tables = isRecord(template) ? (template['Tables'] ?? template['tables'] ?? [template]) : template;
  if (!Array.isArray(tables)) return [];
  const names = new Set<unknown>();
  return tables.flatMap((table: unknown, at) => {
    if (!isRecord(table)) return [`table ${at + 1} is ${String(table)}`];
    // Other formats, and saved DescribeTable responses, have further fields.
    if (!('KeySchema' in table) || 'TableStatus' in table || 'TableArn' in table) return [];
    const { TableName } = table;
    const messages = Object.keys(table).flatMap((field) =>
      FIELDS.has(field) ? [] : [`${TableName} has the field ${field}, which is ignored`],
    );
    if (names.has(TableName)) messages.push(`${TableName} is defined twice`);
    names.add(TableName);
    return messages;
  });
}
