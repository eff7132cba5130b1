// Changes of a table's indexes.

import type { Document } from '../../../backend/backend.js';
import type { TableDescription, VectorIndexDescription } from '../../../data/table.js';
import type { IndexDraft, KeyType } from '../../../data/table-request.js';
import { indexOf } from '../../../data/table-request.js';
import { inSameTable } from '../../../state/same-table.js';
import { currentTable, readTable } from '../../../state/tables.js';
import type { Outcome } from '../../../state/undo-history.js';
import type { Writer } from '../../../state/writer.js';
import { type Setting, scalingAndInsightsOf, undoByRecreating } from '../recreation.js';

/** The warm throughput that a new on-demand index has anyway. */
const DEFAULT_WARM = { reads: 12_000, writes: 4_000 };

/** Changes a table, and reads its new description. */
export async function update(writer: Writer, { TableName }: TableDescription, input: Document): Promise<void> {
  await writer.change('UpdateTable', { TableName, ...input });
  await readTable(TableName);
}

export function addIndex(
  writer: Writer,
  table: TableDescription,
  draft: IndexDraft,
  typeOf: (name: string) => KeyType,
): Promise<void> {
  const names = [draft.partition, draft.sort].filter((name) => name !== '');
  const AttributeDefinitions = names.map((name) => ({ AttributeName: name, AttributeType: typeOf(name) }));
  const { IndexName, KeySchema, Projection } = indexOf(draft);
  // An index of a provisioned table needs units of its own: it begins with as many as the table has.
  const Create = { IndexName, KeySchema, Projection, ...provisionedAs(table) };
  return update(writer, table, { AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create }] });
}

function provisionedAs({ ProvisionedThroughput }: Pick<TableDescription, 'ProvisionedThroughput'>): Document {
  const { ReadCapacityUnits = 0, WriteCapacityUnits = 0 } = ProvisionedThroughput ?? {};
  return ReadCapacityUnits > 0 ? { ProvisionedThroughput: { ReadCapacityUnits, WriteCapacityUnits } } : {};
}

/** Deletes a global index. It can be made again from the table's items. */
export async function deleteIndex(writer: Writer, { TableName }: TableDescription, IndexName: string): Promise<Outcome> {
  const table = await currentTable(TableName, writer.region);
  const index = indexNamed(table.GlobalSecondaryIndexes, IndexName);
  const { KeySchema, Projection, OnDemandThroughput, WarmThroughput } = index;
  const { ReadUnitsPerSecond = 0, WriteUnitsPerSecond = 0 } = WarmThroughput ?? {};
  const isWarmed = ReadUnitsPerSecond > DEFAULT_WARM.reads || WriteUnitsPerSecond > DEFAULT_WARM.writes;
  const Create = {
    IndexName,
    KeySchema,
    Projection,
    ...provisionedAs(index),
    ...(OnDemandThroughput && { OnDemandThroughput }),
    ...(isWarmed && { WarmThroughput: { ReadUnitsPerSecond, WriteUnitsPerSecond } }),
  };
  const names = new Set(KeySchema.map(({ AttributeName }) => AttributeName));
  const AttributeDefinitions = table.AttributeDefinitions.filter(({ AttributeName }) => names.has(AttributeName));
  const settings = await scalingAndInsightsOf(writer.region, table, IndexName);
  await update(writer, table, { GlobalSecondaryIndexUpdates: [{ Delete: { IndexName } }] });
  return deleted(table, IndexName, { AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create }] }, settings);
}

export type VectorDraft = Pick<VectorIndexDescription, 'IndexName' | 'Dimensions' | 'DistanceFunction'> & {
  readonly attribute: string;
};

export function addVectorIndex(writer: Writer, table: TableDescription, { attribute, ...rest }: VectorDraft): Promise<void> {
  const Create = { ...rest, VectorAttribute: { AttributeName: attribute }, Projection: { ProjectionType: 'ALL' } };
  return update(writer, table, { VectorIndexUpdates: [{ Create }] });
}

export async function deleteVectorIndex(writer: Writer, { TableName }: TableDescription, IndexName: string): Promise<Outcome> {
  const table = await currentTable(TableName, writer.region);
  const { VectorAttribute, Dimensions, DistanceFunction, SearchSchema, Projection } = indexNamed(
    table.VectorIndexes,
    IndexName,
  );
  const Create = {
    IndexName,
    VectorAttribute,
    Dimensions,
    DistanceFunction,
    Projection,
    ...(SearchSchema && { SearchSchema }),
  };
  const { AttributeDefinitions } = table;
  await update(writer, table, { VectorIndexUpdates: [{ Delete: { IndexName } }] });
  return deleted(table, IndexName, { ...(SearchSchema && { AttributeDefinitions }), VectorIndexUpdates: [{ Create }] }, []);
}

function indexNamed<Index extends { readonly IndexName: string }>(indexes: readonly Index[] | undefined, name: string): Index {
  const index = indexes?.find(({ IndexName }) => IndexName === name);
  if (index === undefined) throw new Error(`The index ${name} no longer exists`);
  return index;
}

/** `creation` is the UpdateTable request that creates the index again. */
function deleted(table: TableDescription, index: string, creation: Document, settings: readonly Setting[]): Outcome {
  const name = `the index ${index}`;
  const create = (writer: Writer) => update(writer, table, creation);
  const undo = undoByRecreating({ table: table.TableName, name, create, settings });
  return { text: `Deleted ${name}`, undo: inSameTable(table, undo) };
}
