// The tables of the region that the page shows.
import { effect, signal, untracked } from '@preact/signals';
import { type Backend, isRefusal } from '../backend/backend.js';
import type { TableDescription } from '../data/table.js';
import { backend } from './connection.js';
import { sentenceOf } from './notices.js';
import { call, consumed } from './requests.js';
import { isMetered } from './target.js';

/** Undefined until they are read. */
export const tables = signal<readonly TableDescription[] | undefined>(undefined);
/** Why they could not be read. */
export const tablesProblem = signal<string | undefined>(undefined);

/** The tables that are listed, but that the credentials may not describe. */
export const deniedTables = signal<readonly string[]>([]);

let readings = 0;
/** The last reading. */
let latest: Promise<void> | undefined;
/** When a description was asked for, among all of them. Of two, the one that was asked for first may arrive last. */
const turns = new WeakMap<TableDescription, number>();
let turn = 0;

/** Another region has other tables. */
effect(() => {
  const region = backend.value;
  untracked(() => {
    tables.value = undefined;
    tablesProblem.value = undefined;
    deniedTables.value = [];
    consumed.value = new Map();
    if (region !== undefined) void readTables();
  });
});

/**
 * Reads the tables anew, and resolves once they are known. What arrives after another region was chosen, or after a later reading has begun, is
 * ignored.
 */
export function readTables(): Promise<void> {
  latest = readAll();
  return latest;
}

async function readAll(): Promise<void> {
  const region = backend.value;
  readings += 1;
  const reading = readings;
  const isLate = () => region !== backend.value || reading !== readings;
  try {
    const { found, denied } = await describeTables(region);
    if (!isLate()) {
      tables.value = found.map((table) => newer(table, tableNamed(table.TableName)));
      deniedTables.value = denied;
      tablesProblem.value = undefined;
    }
  } catch (error) {
    if (!isLate()) tablesProblem.value = sentenceOf(error);
  }
  // Whoever waits for the tables waits for the reading that counts.
  if (reading !== readings) await latest;
}

/** Like `readTables()`, but an unchanged description keeps its identity, so that the views that depend on it do not reload. */
export async function readChangedTables(): Promise<void> {
  const [region, before] = [backend.value, tables.value];
  const found = (await describeTables(region).catch(() => undefined))?.found;
  const isEqual = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);
  if (found === undefined || region !== backend.value || before !== tables.value) return;
  tablesProblem.value = undefined;
  if (isEqual(found, before)) return;
  tables.value = found.map((table) => {
    const known = tableNamed(table.TableName);
    return known !== undefined && isEqual(known, table) ? known : table;
  });
}

/** Reads one table anew, such as the number of its items. */
export async function readTable(name: string): Promise<void> {
  const region = backend.value;
  const found = await describeTable(name, region).catch(() => undefined);
  if (found === undefined || region !== backend.value) return;
  tables.value = tables.value?.map((table) => (table.TableName === name ? newer(found, table) : table));
}

/** What was asked for later, of two descriptions of a table. */
function newer(one: TableDescription, other: TableDescription | undefined): TableDescription {
  return other !== undefined && (turns.get(other) ?? 0) > (turns.get(one) ?? 0) ? other : one;
}

/** Resolves once a table has left a transitional status. */
export async function waitWhile(status: 'CREATING' | 'UPDATING', name: string, region = backend.value): Promise<void> {
  while ((await describeTable(name, region))?.TableStatus === status) {
    await new Promise((done) => setTimeout(done, isMetered(region) ? 3_000 : 100));
  }
}

/** A table's description at this moment. The one that the page shows may be older. */
export async function currentTable(TableName: string, region: Backend): Promise<TableDescription> {
  return (await call('DescribeTable', { TableName }, region))['Table'] as TableDescription;
}

export function tableNamed(name: string | undefined): TableDescription | undefined {
  return tables.value?.find(({ TableName }) => TableName === name);
}

async function describeTables(region: Backend | undefined) {
  const names: string[] = [];
  let start: unknown;
  do {
    const page = await call('ListTables', start === undefined ? {} : { ExclusiveStartTableName: start }, region);
    names.push(...(page['TableNames'] as string[]));
    start = page['LastEvaluatedTableName'];
  } while (start !== undefined);
  const denied = new Set<string>();
  const describe = (name: string) =>
    describeTable(name, region).catch((error: unknown) => {
      // IAM policies often cover only some tables of an account.
      if (region?.kind !== 'proxy' || !isRefusal(error, 'AccessDeniedException')) throw error;
      denied.add(name);
      return undefined;
    });
  const descriptions = await Promise.all(names.map(describe));
  return { found: descriptions.filter((description) => description !== undefined), denied: [...denied].sort() };
}

/** A table's description; undefined if it was deleted since it was listed. */
async function describeTable(TableName: string, region: Backend | undefined): Promise<TableDescription | undefined> {
  turn += 1;
  const asked = turn;
  try {
    const table = (await call('DescribeTable', { TableName }, region))['Table'] as TableDescription;
    turns.set(table, asked);
    return table;
  } catch (error) {
    if (isRefusal(error, 'ResourceNotFoundException')) return undefined;
    throw error;
  }
}
