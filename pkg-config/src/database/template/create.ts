// Creates tables by their definitions, and compares definitions with tables that are there.
import { isRecord } from '../../base/checks.js';
import type { CreateTableInput } from '../../base/types/api.js';
import type { OperationName } from '../client/operations.js';
import { type Document, documents, findNonInteger, recoveryOf, section, type TableDefinition } from './definition.js';
import { describedTable } from './saved.js';

/** Sends a request in DynamoDB JSON. Errors have the service's name for them. */
export type Call = (operation: OperationName, input: object) => Promise<object>;

/** The outcome for one table of a template. */
export interface TemplateTable {
  /** The table's name. */
  readonly TableName: string;
  /** `'created'`, or for an existing table, which is left unchanged: `'same'` as the template, or `'different'`. */
  readonly state: 'created' | 'same' | 'different';
  /** Human-readable descriptions of the differences. */
  readonly differences: readonly string[];
}

/** Where tables are created. */
export interface Target {
  readonly call: Call;
  /** Lets a moment pass, in which a new table can become ready. */
  readonly wait: () => Promise<void>;
  /** The error of a backfill of the table that has stalled. */
  readonly stallOf?: (table: string) => Promise<Error | undefined>;
  /** Replaces UpdateTimeToLive in a database of Snowglobe, which records that a template has enabled it. */
  readonly enableTtl?: (table: string, attribute: string) => Promise<unknown>;
}

/** Creates a table, or compares it with the one of its name. */
export async function createTable(target: Target, definition: TableDefinition): Promise<TemplateTable> {
  const { call } = target;
  const TableName = String(definition.create.TableName);
  const existing = await definitionAt(call, TableName);
  if (existing !== undefined) {
    // Saved answers of DescribeTable do not say whether it is on, so it is compared only where a template asks for it.
    const recovery = definition.recovery && (await recoveryAt(call, TableName));
    const differences = differencesOf({ ...existing, recovery }, definition);
    return { TableName, state: differences.length === 0 ? 'same' : 'different', differences };
  }
  const created = (await call('CreateTable', definition.create).catch(async (cause: Error) => {
    // Another instance has just created it.
    if (cause.name === 'ResourceInUseException' && (await definitionAt(call, TableName)) !== undefined) return undefined;
    const message = `The table ${TableName} cannot be created: ${findNonInteger(definition.create) ?? cause.message}`;
    throw Object.assign(new Error(message, { cause }), 'hint' in cause && { hint: cause.hint });
  })) as Document | undefined;
  if (created === undefined) return createTable(target, definition);
  const { TableDescription } = created;
  const { expiry, recovery } = definition;
  if (expiry !== undefined || recovery !== undefined) {
    await untilActive(target, TableName, TableDescription);
  }
  if (expiry !== undefined) await enableTtlAt(target, TableName, expiry);
  if (recovery !== undefined) await call('UpdateContinuousBackups', { TableName, ...recovery }).catch(ignoreMissing);
  return { TableName, state: 'created', differences: [] };
}

export const enableTtlAt = ({ call, enableTtl }: Target, TableName: string, AttributeName: string): Promise<unknown> =>
  enableTtl?.(TableName, AttributeName) ??
  call('UpdateTimeToLive', { TableName, TimeToLiveSpecification: { Enabled: true, AttributeName } });

/** How often a table is looked at until it is ready. */
const LOOKS_MAX = 1_200;

/** Waits for a table and its indexes. @throws the error of a stalled backfill */
export async function untilActive(
  { call, wait, stallOf }: Target,
  TableName: string,
  created?: unknown,
  isReady = isActive,
): Promise<void> {
  let description = created;
  for (let looks = 0; looks < LOOKS_MAX; looks += 1) {
    if (isRecord(description) && isReady(description)) return;
    const stall = looks > 0 && (await stallOf?.(TableName));
    if (stall) throw stall;
    if (description !== undefined) await wait();
    description = ((await call('DescribeTable', { TableName })) as Document)['Table'];
  }
  throw new Error(`The table ${TableName} did not become ACTIVE`);
}

export function isActive(table: Document): boolean {
  const indexes = [...documents(table['GlobalSecondaryIndexes']), ...documents(table['VectorIndexes'])];
  return table['TableStatus'] === 'ACTIVE' && indexes.every(({ IndexStatus = 'ACTIVE' }) => IndexStatus === 'ACTIVE');
}

/** Other regions may lack an operation that a setting needs. */
function ignoreMissing(error: unknown): undefined {
  if ((error as Error).name === 'UnknownOperationException') return undefined;
  throw error;
}

/** The definition of a table that is there; undefined if there is none of this name. */
export async function definitionAt(call: Call, TableName: string): Promise<TableDefinition | undefined> {
  let table: unknown;
  try {
    table = ((await call('DescribeTable', { TableName })) as Document)['Table'];
  } catch (error) {
    if ((error as Error).name === 'ResourceNotFoundException') return undefined;
    throw error;
  }
  const answer = await call('DescribeTimeToLive', { TableName }).catch(ignoreMissing);
  const { TimeToLiveStatus, AttributeName } = section(answer, 'TimeToLiveDescription');
  const isOn = TimeToLiveStatus === 'ENABLED' || TimeToLiveStatus === 'ENABLING';
  return { ...describedTable(table as Document), expiry: isOn ? String(AttributeName) : undefined };
}

/** The point-in-time recovery of a table that is there, as definitions have it. */
export async function recoveryAt(call: Call, TableName: string): Promise<Document | undefined> {
  const answer = await call('DescribeContinuousBackups', { TableName }).catch(ignoreMissing);
  const recovery = section(section(answer, 'ContinuousBackupsDescription'), 'PointInTimeRecoveryDescription');
  return recoveryOf(recovery['PointInTimeRecoveryStatus'] === 'ENABLED', recovery['RecoveryPeriodInDays']);
}

function differencesOf(existing: TableDefinition, wanted: TableDefinition): string[] {
  const there = aspects(existing);
  const asked = aspects(wanted);
  const names = new Set([...there.keys(), ...asked.keys()]);
  return [...names].filter((name) => there.get(name) !== asked.get(name)).map((name) => difference(name, there, asked));
}

export const difference = (aspect: string, found: Map<string, string>, declared: Map<string, string>): string =>
  `${aspect}: ${found.get(aspect) ?? 'none'}; in the template: ${declared.get(aspect) ?? 'none'}`;

/** What matters to those who use a table, in words that can be compared. */
export function aspects({ create, expiry, recovery }: TableDefinition): Map<string, string> {
  const keys = (schema: CreateTableInput['KeySchema']): string =>
    (schema ?? [])
      .map(({ AttributeName }) => {
        const defined = create.AttributeDefinitions?.find((attribute) => attribute.AttributeName === AttributeName);
        return `${AttributeName} (${defined?.AttributeType})`;
      })
      .join(', ');
  const found = new Map([['key', keys(create.KeySchema)]]);
  for (const index of [...(create.LocalSecondaryIndexes ?? []), ...(create.GlobalSecondaryIndexes ?? [])]) {
    const { ProjectionType = 'ALL', NonKeyAttributes = [] } = index.Projection ?? {};
    found.set(`index ${index.IndexName}`, [keys(index.KeySchema), ProjectionType, ...[...NonKeyAttributes].sort()].join(', '));
  }
  for (const { IndexName, Dimensions, DistanceFunction } of create.VectorIndexes ?? []) {
    found.set(`index ${IndexName}`, `${Dimensions} dimensions, ${DistanceFunction}`);
  }
  const { ReadCapacityUnits, WriteCapacityUnits } = create.ProvisionedThroughput ?? {};
  const isOnDemand = create.BillingMode === 'PAY_PER_REQUEST';
  found.set('capacity', isOnDemand ? 'on demand' : `${ReadCapacityUnits} read and ${WriteCapacityUnits} write units`);
  if (create.StreamSpecification !== undefined) found.set('stream', String(create.StreamSpecification.StreamViewType));
  if (expiry !== undefined) found.set('time to live', expiry);
  if (recovery !== undefined) {
    const { RecoveryPeriodInDays = 35 } = section(recovery, 'PointInTimeRecoverySpecification');
    found.set('point-in-time recovery', `${RecoveryPeriodInDays} days`);
  }
  return found;
}
