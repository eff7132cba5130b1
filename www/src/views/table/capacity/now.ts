// How a table's capacity is set now, and how it is set otherwise.
import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import type { AutoscaleOptions, Autoscaling } from 'snowglobe';
import { type Backend, type Document, ServiceError } from '../../../backend/backend.js';
import type { TableDescription } from '../../../data/table.js';
import { backend } from '../../../state/connection.js';
import { withDeadline } from '../../../state/requests.js';
import { currentTable, readTable } from '../../../state/tables.js';
import { type Undo, UndoConflictError } from '../../../state/undo-history.js';
import type { Writer } from '../../../state/writer.js';
import type { Mode } from './settings.js';

/** What is set for a table or an index. */
export interface Place {
  /** Undefined for the table itself. */
  readonly index: string | undefined;
  /** Undefined on demand. */
  readonly units: Units | undefined;
  readonly scaling: Autoscaling;
}

export interface Units {
  readonly ReadCapacityUnits: number;
  readonly WriteCapacityUnits: number;
}

/** What is known of a table and its indexes. */
export interface Now {
  readonly places: readonly Place[];
  /** False where the region moves no capacity by itself. */
  readonly canScale: boolean;
}

/** How often this page has changed what moves. */
const changes = signal(0);

/** A table and its indexes as they are set; undefined until that is known. */
export function useNow(table: TableDescription): Now | undefined {
  const [now, setNow] = useState<Now>();
  const region = backend.value;
  const { TableName } = table;
  const units = unitsOf(table);
  useEffect(() => {
    if (region === undefined) return;
    let isLate = false;
    const read = async (): Promise<Now> => {
      const indexes = [...units.keys()];
      const scalings = await Promise.all(indexes.map((IndexName) => region.autoscale({ TableName, IndexName }))).catch(
        () => undefined,
      );
      const places = indexes.map((index, at) => ({ index, units: units.get(index), scaling: scalings?.[at] ?? {} }));
      return { places, canScale: scalings !== undefined };
    };
    void read().then((found) => !isLate && setNow(found));
    return () => {
      isLate = true;
    };
  }, [region, TableName, JSON.stringify([...units]), changes.value]);
  return now;
}

/** The capacity of a table (by the name `undefined`) and of its indexes; undefined on demand. */
function unitsOf(table: TableDescription): ReadonlyMap<string | undefined, Units | undefined> {
  const { BillingModeSummary, ProvisionedThroughput, GlobalSecondaryIndexes = [] } = table;
  const isOnDemand = BillingModeSummary?.BillingMode === 'PAY_PER_REQUEST';
  const own = { IndexName: undefined, ProvisionedThroughput };
  return new Map(
    [own, ...GlobalSecondaryIndexes].map(({ IndexName, ProvisionedThroughput }) => {
      const { ReadCapacityUnits = 1, WriteCapacityUnits = 1 } = ProvisionedThroughput ?? {};
      return [IndexName, isOnDemand ? undefined : { ReadCapacityUnits, WriteCapacityUnits }];
    }),
  );
}

export function modeOf(places: readonly Place[]): Mode {
  if (places[0]?.units === undefined) return 'onDemand';
  return places.some(({ scaling }) => scaling.read ?? scaling.write) ? 'autoscaled' : 'provisioned';
}

/** Sets the capacity of a table and its indexes, and what moves of it. */
export async function set(writer: Writer, TableName: string, places: readonly Place[]): Promise<void> {
  const { region } = writer;
  const request = requestOf(await currentTable(TableName, region), places);
  const move = async (IndexName: string | undefined, scaling: ScalingChange) => {
    const { read, write } = scaling;
    if (read !== undefined || write !== undefined) await writer.autoscale({ TableName, IndexName, read, write });
  };
  const before = new Map<string | undefined, Autoscaling>();
  // Capacity with bounds would not stay below them.
  for (const { index: IndexName, scaling } of places) {
    const now = await scalingOf(region, TableName, IndexName);
    before.set(IndexName, now);
    await move(IndexName, {
      read: now.read && !scaling.read ? null : undefined,
      write: now.write && !scaling.write ? null : undefined,
    });
  }
  try {
    if (request !== undefined) await writer.change('UpdateTable', request);
  } catch (error) {
    for (const [index, scaling] of before) await move(index, scaling);
    throw error;
  }
  for (const { index, scaling } of places) await move(index, scaling);
  await writer.flush();
  if (region !== backend.value) return;
  await readTable(TableName);
  changes.value += 1;
}

/** Sets `before` again, if the table and each of its indexes still have the setting of `after`. */
export function undoOfSet(TableName: string, before: readonly Place[], after: readonly Place[]): Undo {
  // A failed attempt leaves a mixture of both settings.
  let isStarted = false;
  return async (writer) => {
    for (const [index, units] of isStarted ? [] : unitsOf(await currentTable(TableName, writer.region))) {
      const now = settingOf({ index, units, scaling: await scalingOf(writer.region, TableName, index) });
      if (!after.some((place) => settingOf(place) === now)) throw new UndoConflictError('the capacity has been changed since');
    }
    try {
      await set(writer, TableName, before);
    } finally {
      isStarted ||= writer.hasWritten || writer.isUncertain;
    }
  };
}

/** What was chosen for a table or an index, for comparisons. It omits the units that auto scaling moves. */
function settingOf({ index, units, scaling: { read, write } }: Place): string {
  const bounds = [read, write].map((target) => target && [target.min, target.max, target.target]);
  return JSON.stringify([index, units && [bounds[0] ?? units.ReadCapacityUnits, bounds[1] ?? units.WriteCapacityUnits]]);
}

/** The auto scaling of a table or an index. It has none if the database rejects the question. */
export function scalingOf(region: Backend, TableName: string, IndexName: string | undefined): Promise<Autoscaling> {
  return withDeadline(region, () => region.autoscale({ TableName, IndexName })).catch((error: unknown) => {
    if (region.kind === 'endpoint' && !(error instanceof ServiceError)) throw error;
    return {};
  });
}

type ScalingChange = Pick<AutoscaleOptions, 'read' | 'write'>;

/** What UpdateTable is to change; undefined if that is nothing, which it would refuse. */
function requestOf(table: TableDescription, places: readonly Place[]): Document | undefined {
  const { TableName } = table;
  const now = unitsOf(table);
  const isOnDemand = now.get(undefined) === undefined;
  if (places[0]?.units === undefined) return isOnDemand ? undefined : { TableName, BillingMode: 'PAY_PER_REQUEST' };
  const others = places.filter(({ index, units }) => JSON.stringify(now.get(index)) !== JSON.stringify(units));
  if (others.length === 0) return undefined;
  const own = others.find(({ index }) => index === undefined);
  const GlobalSecondaryIndexUpdates = others
    .filter(({ index }) => index !== undefined)
    .map(({ index: IndexName, units: ProvisionedThroughput }) => ({ Update: { IndexName, ProvisionedThroughput } }));
  return {
    TableName,
    ...(isOnDemand && { BillingMode: 'PROVISIONED' }),
    ...(own && { ProvisionedThroughput: own.units }),
    ...(GlobalSecondaryIndexUpdates.length > 0 && { GlobalSecondaryIndexUpdates }),
  };
}
