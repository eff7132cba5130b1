// A table's monthly usage in each of its regions, and the charges that the bill excludes.
import type { Autoscaling } from '../../emulator/metrics/autoscale.js';
import type { ItemSizes } from './dataset.js';
import { accessOf, HOUR_SECONDS } from './load.js';
import { sum } from './numbers.js';
import { billOf, GIGABYTE, MONTH_HOURS, type Prices, type Usage } from './prices.js';
import type { StorageGrowth } from './report.js';
import type { Units } from './sampler.js';
import type { Totals } from './simulation.js';
import { StorageModel } from './storage.js';
import { INFREQUENT_ACCESS, otherReplicas, type ReplicaPlan } from './table-settings.js';
import type { Access } from './tally.js';
import type { Workload } from './workload.js';

/** The engine's measurements of a table. */
export interface Measured {
  readonly workload: Workload;
  /** By schedule. */
  readonly units: readonly Units[];
  readonly sizes: ItemSizes;
  /** By the name of the place. */
  readonly scaling: ReadonlyMap<string, Autoscaling>;
}

const MONTH_SECONDS = MONTH_HOURS * HOUR_SECONDS;
/** Smaller changes of size are not reported. */
const GROWTH_BYTES_MIN = 2 ** 20;
const GROWTH_SHARE_MIN = 0.005;

/** The units that a place consumes, by hour. A replica applies the writes of a transaction as ordinary writes. */
export function consumedBy(
  { workload, units }: Measured,
  { served }: Totals,
  place: number,
  access: Access,
  isReplica = false,
): number[] {
  return Array.from({ length: workload.hours }, (_, hour) => {
    const lines = workload.schedules.map(({ line }, at) => {
      const consumed = accessOf(line) === access ? served[at]![hour]! * units[at]![place]![hour]! : 0;
      return isReplica && line.transactional && place === 0 ? consumed / 2 : consumed;
    });
    // The smallest amount is half a unit.
    return Math.round(sum(lines) * 2) / 2;
  });
}

/** The storage of a place, if the requests of `totals` are served in this many hours. */
export function storageOf({ workload, sizes }: Measured, { served }: Totals, hours: number, place: number): StorageModel {
  return new StorageModel(
    workload,
    served.map((counts) => sum(counts) / (hours * HOUR_SECONDS)),
    sizes,
    place,
  );
}

/** The usage of a table and its GSIs in the first month, and their growth. */
export function monthOf(
  measured: Measured,
  month: Totals,
  prices: Required<Prices>,
): { usages: Usage[]; growth: StorageGrowth[] } {
  const places = measured.workload.places.map(({ name }, place) => {
    const storage = storageOf(measured, month, MONTH_HOURS, place);
    const usages = regionalUsages(measured, month, place, storage.average(0, MONTH_SECONDS), prices.region);
    const [from, to] = [storage.sizeAt(0), storage.sizeAt(MONTH_SECONDS)];
    const bytes = storage.average(MONTH_SECONDS, 2 * MONTH_SECONDS);
    const second = usages.map((usage) => ({ ...usage, bytes }));
    const increase = billOf(second, MONTH_HOURS, prices).month - billOf(usages, MONTH_HOURS, prices).month;
    const growth = { place: name, from: from / GIGABYTE, to: to / GIGABYTE, increase };
    return { usages, growth: Math.abs(to - from) < Math.max(GROWTH_BYTES_MIN, from * GROWTH_SHARE_MIN) ? [] : [growth] };
  });
  return { usages: places.flatMap(({ usages }) => usages), growth: places.flatMap(({ growth }) => growth) };
}

/** The usage of a place in the region of the load, and in each other replica. */
function regionalUsages(measured: Measured, month: Totals, place: number, bytes: number, home: string): Usage[] {
  const { table, places, streamReads, hours } = measured.workload;
  const { name, index } = places[place]!;
  const isTable = index === undefined;
  const replicas = otherReplicas(table, home);
  const capacity = month.provisioned[place];
  const provisioned = capacity && { reads: sum(capacity.reads), writes: sum(capacity.writes) };
  // PITR is billed for a table and its LSIs, but not for GSIs.
  const settings = ({
    TableClass = table.TableClass,
    PointInTimeRecoverySpecification: recovery = table.PointInTimeRecoverySpecification,
  }: ReplicaPlan) => ({
    isInfrequentAccess: TableClass === INFREQUENT_ACCESS,
    hasRecovery: isTable && recovery?.PointInTimeRecoveryEnabled === true,
    isReplicated: isTable && replicas.size > 0,
    bytes,
  });
  const own = table.Replicas?.find((replica) => !replicas.has((replica.RegionName ?? replica.Region)!));
  const local = {
    ...settings(own ?? {}),
    place: name,
    provisioned,
    reads: sum(consumedBy(measured, month, place, 'reads')),
    writes: sum(consumedBy(measured, month, place, 'writes')),
    streamReads: isTable ? (streamReads * MONTH_HOURS) / hours : 0,
  };
  const remote = [...replicas].map(([region, replica]) => {
    // The replica receives no reads, so auto scaling keeps its read capacity at the minimum.
    const override = isTable ? replica.ProvisionedThroughputOverride?.ReadCapacityUnits : undefined;
    const reads = override ?? measured.scaling.get(name)?.read?.min;
    return {
      ...settings(replica),
      place: `${name} in ${region}`,
      provisioned: provisioned && { ...provisioned, ...(reads !== undefined && { reads: reads * MONTH_HOURS }) },
      reads: 0,
      writes: sum(consumedBy(measured, month, place, 'writes', true)),
      streamReads: 0,
    };
  });
  return [local, ...remote];
}

const NEVER_PRICED = [
  'retries of throttled requests',
  'on-demand backups, restores, exports and imports',
  'data transfer',
  'other services and features: KMS, Kinesis, Lambda, DAX, CloudWatch alarms and Contributor Insights',
  'the free tier, reserved capacity, savings plans and taxes',
];

/** The charges that the bill of these tables excludes, starting with those that their settings cause. */
export function notPricedOf(workloads: readonly Workload[], { region }: Prices): string[] {
  const own = workloads.flatMap(({ table, maker, places }) => {
    const isGlobal = otherReplicas(table, region).size > 0;
    const expires = maker.ttlSeconds < Infinity;
    const hasTtl = table.TimeToLiveSpecification !== undefined && table.TimeToLiveSpecification.Enabled !== false;
    const omissions = [
      hasTtl && !expires && 'the storage that TTL frees, because its items have no ttlDays',
      expires && 'the storage of expired items until they are deleted, which can take days',
      isGlobal && `requests sent to other replicas, witnesses, and regional prices other than those of ${region}`,
      isGlobal && (expires || hasTtl) && 'the replication of TTL deletions',
      Boolean(table.VectorIndexes?.length) && 'vector indexes',
      places.some(({ settings }) => settings.WarmThroughput !== undefined) && 'the one-time charge for raising warm throughput',
    ];
    return omissions.filter((text) => text !== false).map((text) => `${table.TableName}: ${text}`);
  });
  return [...own, ...NEVER_PRICED];
}
