// Settings of a table that affect its bill, but that CreateTable does not have. Their names are CloudFormation's and DescribeTable's.
import { expect, isRecord } from '../../base/checks.js';
import type { TableDefinition } from '../../database/template/definition.js';
import type { TablePlan } from './plan.js';

/** A replica of a global table. Each is billed for all writes, storage, point-in-time recovery and provisioned capacity. */
export interface ReplicaPlan {
  /** A region besides that of the load, as in DescribeTable. The load runs in the region of the prices. */
  RegionName?: string;
  /** A region, as in CloudFormation. Such a list is complete: if it lacks the region of the prices, the load runs in its first. */
  Region?: string;
  /** Default: the table's. */
  TableClass?: string;
  /** The replica's own read capacity. Default: the table's. */
  ProvisionedThroughputOverride?: { ReadCapacityUnits?: number };
  /** Default: the table's. */
  PointInTimeRecoverySpecification?: { PointInTimeRecoveryEnabled?: boolean };
}

/** The settings of a rehearsed table that affect its bill, besides those of CreateTable. */
export interface TableSettings {
  /** The replicas of a global table, such as `[{ RegionName: 'eu-west-1' }]`. */
  Replicas?: ReplicaPlan[];
  /** Point-in-time recovery (PITR), which is billed for the table and its local secondary indexes. */
  PointInTimeRecoverySpecification?: { PointInTimeRecoveryEnabled?: boolean; RecoveryPeriodInDays?: number };
  /** Expiry is simulated only with `ttlDays` in the table's `items`. */
  TimeToLiveSpecification?: { Enabled?: boolean; AttributeName?: string };
}

export const INFREQUENT_ACCESS = 'STANDARD_INFREQUENT_ACCESS';

/** @throws TypeError that names the invalid field */
export function checkSettings(where: string, table: { [Name in keyof TableSettings]?: TableSettings[Name] | null }): void {
  checkRecovery(where, table.PointInTimeRecoverySpecification);
  const replicas = table.Replicas ?? [];
  expect(Array.isArray(replicas), `${where}.Replicas`, replicas, "an array such as [{ RegionName: 'eu-west-1' }]");
  for (const [at, replica] of replicas.entries()) {
    const name = `${where}.Replicas[${at}]`;
    const region = isRecord(replica) ? (replica.RegionName ?? replica.Region) : undefined;
    expect(
      typeof region === 'string' && /^[\w-]+$/.test(region),
      name,
      replica,
      "an object such as { RegionName: 'eu-west-1' }",
    );
    const { TableClass = 'STANDARD', ProvisionedThroughputOverride: override } = replica as ReplicaPlan;
    const isClass = TableClass === 'STANDARD' || TableClass === INFREQUENT_ACCESS;
    expect(isClass, `${name}.TableClass`, TableClass, `STANDARD or ${INFREQUENT_ACCESS}`);
    const reads = override?.ReadCapacityUnits ?? 1;
    const field = `${name}.ProvisionedThroughputOverride.ReadCapacityUnits`;
    expect(Number.isSafeInteger(reads) && reads > 0, field, reads, 'a positive integer');
    checkRecovery(name, replica.PointInTimeRecoverySpecification);
  }
}

function checkRecovery(where: string, recovery: unknown): void {
  const isValid =
    recovery === undefined ||
    recovery === null ||
    (isRecord(recovery) && typeof recovery['PointInTimeRecoveryEnabled'] === 'boolean');
  expect(
    isValid,
    `${where}.PointInTimeRecoverySpecification`,
    recovery,
    'an object such as { PointInTimeRecoveryEnabled: true }',
  );
}

/** The replicas other than the one that receives the load, which is in the region `home` if the table has a replica there. */
export function otherReplicas({ Replicas = [] }: TablePlan, home: string): Map<string, ReplicaPlan> {
  const replicas = new Map(Replicas.map((replica) => [(replica.RegionName ?? replica.Region)!, replica]));
  const first = Replicas[0]?.Region;
  if (!replicas.delete(home) && first !== undefined) replicas.delete(first);
  return replicas;
}

/** The plan of a table from a template or a database. */
export function tablePlanOf({ create, expiry, recovery, replicas = [] }: TableDefinition): TablePlan {
  // A replica keeps only the settings that differ from the table's, so that a design can override both at once.
  const Replicas = replicas.map(({ region, tableClass, hasRecovery, reads }): ReplicaPlan => {
    const hasOwnClass = tableClass !== undefined && tableClass !== (create.TableClass ?? 'STANDARD');
    const hasOwnReads = Number(reads) > 0 && Number(reads) !== create.ProvisionedThroughput?.ReadCapacityUnits;
    return {
      Region: region,
      ...(hasOwnClass && { TableClass: String(tableClass) }),
      ...(hasOwnReads && { ProvisionedThroughputOverride: { ReadCapacityUnits: Number(reads) } }),
      ...(hasRecovery === (recovery === undefined) && {
        PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: hasRecovery },
      }),
    };
  });
  return {
    ...create,
    TableName: String(create.TableName),
    ...recovery,
    ...(expiry !== undefined && { TimeToLiveSpecification: { Enabled: true, AttributeName: expiry } }),
    ...(replicas.length > 0 && { Replicas }),
  };
}
