// Auto scaling of provisioned capacity. On AWS it is a separate service. The engine reuses the operation of global tables,
// UpdateTableReplicaAutoScaling, which accepts any table with `IsRegional`.
import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import type {
  AutoScalingSettingsDescription,
  AutoScalingSettingsUpdate,
  UpdateTableReplicaAutoScalingInput,
  UpdateTableReplicaAutoScalingOutput,
} from '../../base/types/api.js';
import { unlogged } from './request-log.js';

/** The bounds and the target utilization of auto scaling. */
export interface CapacityTarget {
  /** The minimum capacity, in units per second. */
  min: number;
  /** The maximum capacity, in units per second. */
  max: number;
  /** The target utilization in percent, from 20 to 90. Default: 70. */
  target?: number | undefined;
}

/** The auto scaling settings in effect, including the default `target`. */
export interface KnownTarget extends CapacityTarget {
  target: number;
}

/** Options of {@link Snowglobe.autoscale}. */
export interface AutoscaleOptions {
  /** The table's name. */
  TableName: string;
  /** A GSI of the table. Default: the table itself. */
  IndexName?: string | undefined;
  /** Auto scaling of the read capacity. `null` disables it, and keeps the current capacity. */
  read?: CapacityTarget | null | undefined;
  /** Auto scaling of the write capacity. `null` disables it, and keeps the current capacity. */
  write?: CapacityTarget | null | undefined;
}

/** The auto scaling settings of a table or an index. */
export interface Autoscaling {
  /** Absent unless the read capacity is auto scaled. */
  read?: KnownTarget;
  /** Absent unless the write capacity is auto scaled. */
  write?: KnownTarget;
}

/** Validates settings, and fills in the target. `form` names the other accepted values. @throws TypeError for invalid ones */
export function targetOf(name: string, given: unknown, form: string): KnownTarget {
  expect(isRecord(given), name, given, `an object such as { min: 5, max: 100, target: 70 }, or ${form}`);
  rejectUnknown(`field of ${name}`, given as object, ['min', 'max', 'target']);
  const { min, max, target = 70 } = given as unknown as CapacityTarget;
  expect(Number.isInteger(min) && min >= 1, `${name}.min`, min, 'a positive integer');
  expect(Number.isInteger(max) && max >= min, `${name}.max`, max, 'an integer of at least min');
  expect(typeof target === 'number' && target >= 20 && target <= 90, `${name}.target`, target, 'a percentage from 20 to 90');
  return { min, max, target };
}

function settings(name: string, given: unknown): AutoScalingSettingsUpdate | undefined {
  if (given === undefined) return undefined;
  if (given === null) return { AutoScalingDisabled: true };
  const { min, max, target } = targetOf(name, given, 'null');
  const ScalingPolicyUpdate = { TargetTrackingScalingPolicyConfiguration: { TargetValue: target } };
  return { MinimumUnits: min, MaximumUnits: max, ScalingPolicyUpdate };
}

/** A table or one of its GSIs. */
export interface ScaledTable {
  TableName: string;
  IndexName?: string | undefined;
}

/** A value for reads and one for writes. */
export interface ByAccess<Settings> {
  read?: Settings | undefined;
  write?: Settings | undefined;
}

/** Builds the request that updates a table's settings in this region, whether or not it has replicas elsewhere. */
export function scalingRequest(
  { TableName, IndexName }: ScaledTable,
  { read, write }: ByAccess<AutoScalingSettingsUpdate>,
): UpdateTableReplicaAutoScalingInput {
  // With `IsRegional`, the engine ignores the region name.
  const replica = { RegionName: 'here' };
  const regional = unlogged({ TableName, IsRegional: true });
  if (IndexName === undefined) {
    return {
      ...regional,
      ProvisionedWriteCapacityAutoScalingUpdate: write,
      ReplicaUpdates: [{ ...replica, ReplicaProvisionedReadCapacityAutoScalingUpdate: read }],
    };
  }
  const reads = [{ IndexName, ProvisionedReadCapacityAutoScalingUpdate: read }];
  return {
    ...regional,
    GlobalSecondaryIndexUpdates: [{ IndexName, ProvisionedWriteCapacityAutoScalingUpdate: write }],
    ReplicaUpdates: [{ ...replica, ReplicaGlobalSecondaryIndexUpdates: reads }],
  };
}

/** Extracts the settings of the table or index from a response. */
export function scalingOf(
  answer: UpdateTableReplicaAutoScalingOutput,
  index: string | undefined,
): ByAccess<AutoScalingSettingsDescription> {
  const replica = answer.TableAutoScalingDescription?.Replicas?.[0];
  if (index === undefined) {
    return {
      read: replica?.ReplicaProvisionedReadCapacityAutoScalingSettings,
      write: replica?.ReplicaProvisionedWriteCapacityAutoScalingSettings,
    };
  }
  const own = replica?.GlobalSecondaryIndexes?.find(({ IndexName }) => IndexName === index);
  return {
    read: own?.ProvisionedReadCapacityAutoScalingSettings,
    write: own?.ProvisionedWriteCapacityAutoScalingSettings,
  };
}

/** Validates the options of `db.autoscale()`, and builds its request. */
export function autoscaleRequest(options: AutoscaleOptions): UpdateTableReplicaAutoScalingInput {
  expect(isRecord(options), 'options', options, "an object such as { TableName: 'Movie', write: { min: 5, max: 100 } }");
  rejectUnknown('option', options, ['TableName', 'IndexName', 'read', 'write']);
  return scalingRequest(options, { read: settings('read', options.read), write: settings('write', options.write) });
}

function target(settings: AutoScalingSettingsDescription | undefined): KnownTarget | undefined {
  const policy = settings?.ScalingPolicies?.[0]?.TargetTrackingScalingPolicyConfiguration;
  if (policy === undefined) return undefined;
  return { min: settings!.MinimumUnits!, max: settings!.MaximumUnits!, target: policy.TargetValue! };
}

/** Converts a response to the result of `db.autoscale()`. */
export function autoscalingOf(answer: UpdateTableReplicaAutoScalingOutput, index: string | undefined): Autoscaling {
  const settings = scalingOf(answer, index);
  const [read, write] = [target(settings.read), target(settings.write)];
  return { ...(read && { read }), ...(write && { write }) };
}
