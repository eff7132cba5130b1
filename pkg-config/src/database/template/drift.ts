// Compares a template with an engine's tables, without a request.
import type { Engine } from '../engine/engine.js';
import { aspects, difference } from './create.js';
import type { TableDefinition } from './definition.js';
import { describedTable } from './saved.js';

/** `matters` selects among the aspects that the template declares. */
function differences(
  engine: Engine,
  tables: readonly TableDefinition[],
  matters: (aspect: string, exists: boolean, wanted: TableDefinition) => boolean,
): string[] {
  return tables.flatMap((wanted) => {
    const { TableName } = wanted.create;
    const described = engine.describeTable(String(TableName));
    if (described === undefined) return [];
    const [found, declared] = [aspects(describedTable(JSON.parse(described).Table)), aspects(wanted)];
    return [...declared.keys()]
      .filter((name) => found.get(name) !== declared.get(name) && matters(name, found.has(name), wanted))
      .map((name) => `${TableName}, ${difference(name, found, declared)}`);
  });
}

export const keyDifferences = (engine: Engine, tables: readonly TableDefinition[]): string[] =>
  differences(engine, tables, (name) => name === 'key');

/** The indexes and streams that no application of the template would correct. */
export const drift = (engine: Engine, tables: readonly TableDefinition[]): string[] =>
  differences(engine, tables, (name, exists, { create }) =>
    exists
      ? /^(index|stream)/.test(name)
      : (create.LocalSecondaryIndexes ?? []).some(({ IndexName }) => name === `index ${IndexName}`),
  );

export const KEY_REMEDY = 'Give the template the stored key, or raise version and replace the table in upgrade';

/** Each put could replace another item. */
export const keyMessage = (found: readonly string[]): string => `A primary key differs from the template: ${found.join('. ')}`;

/** @throws Error unless there is no difference */
export function rejectKeys(found: readonly string[]): void {
  if (found.length > 0) throw new Error(`${keyMessage(found)}. ${KEY_REMEDY}`);
}
