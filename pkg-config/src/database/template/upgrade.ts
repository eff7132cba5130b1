// Adds what a template has and a database lacks: tables, global and vector indexes, streams, TTL and PITR. It never removes or changes any.

import { isPageBuild } from '../../base/edition.js';
import type { StorageError } from '../../base/storage-error.js';
import type { TableDescription } from '../../base/types/api.js';
import type { OperationName } from '../client/operations.js';
import { aspects, createTable, definitionAt, isActive, recoveryAt, type Target, untilActive } from './create.js';
import type { Document, TableDefinition } from './definition.js';

/** What remains to be done. */
export interface Upgrade {
  /** Updates that the database has rejected. A later attempt may succeed. */
  readonly rejections: readonly string[];
  /** Settings that differ from the template, and are left unchanged. */
  readonly conflicts: readonly string[];
  /** Set if a table that the upgrade does not wait for was busy. The other fields are then incomplete. */
  readonly isUnfinished?: boolean;
}

export interface UpgradeTarget extends Target {
  /** Whether to wait until a table and its indexes are ACTIVE, which is the default. Otherwise the updates that need that are left out. */
  readonly waitsFor?: (table: TableDescription) => boolean;
  /** Existing tables whose TTL stays off, because it would delete restored items. */
  readonly restored?: readonly string[] | undefined;
}

type Update = readonly [operation: OperationName, input: object, addsIndex?: true];

/** Other tabs may apply a template concurrently, so a table whose updates are rejected gets a second attempt. */
export async function upgradeTables(target: UpgradeTarget, tables: readonly TableDefinition[]): Promise<Upgrade> {
  const results: Upgrade[] = [];
  let damage: Error | undefined;
  for (const table of tables) {
    try {
      const first = await upgradeTable(target, table).catch((error: Error) => {
        if ((error.cause as Partial<Error> | undefined)?.name !== 'ResourceInUseException') throw error;
      });
      results.push(first?.rejections.length === 0 ? first : await upgradeTable(target, table));
    } catch (error) {
      // The other tables do not depend on a damaged one.
      if ((error as StorageError).reason !== 'damaged') throw error;
      damage ??= error as StorageError;
    }
  }
  if (damage !== undefined) throw damage;
  return {
    rejections: results.flatMap(({ rejections }) => rejections),
    conflicts: results.flatMap(({ conflicts }) => conflicts),
    isUnfinished: results.some(({ isUnfinished }) => isUnfinished),
  };
}

/** It is idempotent, and completes an interrupted attempt. @throws Error if the table cannot be created, or after a server error */
export async function upgradeTable(target: UpgradeTarget, wanted: TableDefinition): Promise<Upgrade> {
  const TableName = String(wanted.create.TableName);
  const current = async (): Promise<TableDefinition | undefined> => {
    const definition = await definitionAt(target.call, TableName);
    return definition && { ...definition, recovery: wanted.recovery && (await recoveryAt(target.call, TableName)) };
  };
  let existing = await current();
  const allowed = existing && target.restored?.includes(TableName) ? { ...wanted, expiry: undefined } : wanted;
  if (existing === undefined) {
    existing = { ...wanted, expiry: undefined, recovery: undefined };
    await createTable(target, existing);
  }
  const rejections: string[] = [];
  let state = await stateAfterWait(target, TableName);
  let isUnfinished = false;
  for (const [operation, input, addsIndex] of updates(existing, allowed)) {
    if (state === 'changing' || (state === 'backfilling' && addsIndex)) {
      isUnfinished = true;
      continue;
    }
    await target.call(operation, { TableName, ...input }).catch((error: Error & { $fault?: string }) => {
      if (error.$fault !== 'client') throw error;
      rejections.push(`${operation} on ${TableName} failed: ${error.message}`);
    });
    state = await stateAfterWait(target, TableName);
  }
  if (isUnfinished || state !== 'active') return { rejections, conflicts: [], isUnfinished: true };
  const actual = aspects((await current()) ?? wanted);
  const advice = (name: string): string =>
    !isPageBuild && allowed !== wanted && name === 'time to live' ? '. After a restore, call UpdateTimeToLive' : '';
  const conflicts = [...aspects(wanted)]
    .filter(([name, value]) => actual.get(name) !== value)
    .map(([name, value]) => `${TableName}, ${name}: ${actual.get(name) ?? 'none'}; in the template: ${value}${advice(name)}`);
  return { rejections, conflicts };
}

async function stateAfterWait(target: UpgradeTarget, TableName: string): Promise<'active' | 'backfilling' | 'changing'> {
  const { Table } = (await target.call('DescribeTable', { TableName })) as { Table: TableDescription & Document };
  if (target.waitsFor?.(Table) === false && !isActive(Table)) {
    const stall = await target.stallOf?.(TableName);
    if (stall) throw stall;
    return Table.TableStatus === 'ACTIVE' ? 'backfilling' : 'changing';
  }
  await untilActive(target, TableName, Table);
  return 'active';
}

/** DynamoDB accepts one of these changes per request. */
function* updates(existing: TableDefinition, { create, expiry, recovery }: TableDefinition): Generator<Update> {
  const present = aspects(existing);
  const isNew = ({ IndexName }: { IndexName?: string | undefined }): boolean => !present.has(`index ${IndexName}`);
  const attributes = (used: readonly { AttributeName?: string | undefined }[] = []): object => {
    const names = new Set(used.map(({ AttributeName }) => AttributeName));
    const AttributeDefinitions = create.AttributeDefinitions?.filter(({ AttributeName }) => names.has(AttributeName)) ?? [];
    return AttributeDefinitions.length === 0 ? {} : { AttributeDefinitions };
  };
  const { StreamSpecification, GlobalSecondaryIndexes = [], VectorIndexes = [] } = create;
  // The stream goes first, so that it records the deletions of TTL.
  if (StreamSpecification !== undefined && !present.has('stream')) yield ['UpdateTable', { StreamSpecification }];
  for (const Create of GlobalSecondaryIndexes.filter(isNew)) {
    yield ['UpdateTable', { ...attributes(Create.KeySchema), GlobalSecondaryIndexUpdates: [{ Create }] }, true];
  }
  for (const Create of VectorIndexes.filter(isNew)) {
    yield ['UpdateTable', { ...attributes(Create.SearchSchema), VectorIndexUpdates: [{ Create }] }, true];
  }
  if (expiry !== undefined && existing.expiry === undefined) {
    yield ['UpdateTimeToLive', { TimeToLiveSpecification: { Enabled: true, AttributeName: expiry } }];
  }
  if (recovery !== undefined && existing.recovery === undefined) yield ['UpdateContinuousBackups', recovery];
}
