// Provisioned capacity that moves by itself. On AWS, a service of its own does this. The engine has one operation for it, which is that of global
// tables: UpdateTableReplicaAutoScaling. With `IsRegional`, it takes any table.
import { expect, isRecord, refuseUnknown } from '../base/checks.js';
import type {
  AutoScalingSettingsDescription,
  AutoScalingSettingsUpdate,
  UpdateTableReplicaAutoScalingInput,
  UpdateTableReplicaAutoScalingOutput,
} from '../types/api.js';

/** Between which bounds a capacity moves. */
export interface CapacityTarget {
  /** The least capacity, in units a second. */
  min: number;
  /** The greatest. */
  max: number;
  /** How much of the capacity is to be used, in percent, from 20 to 90. It is 70 by default. */
  target?: number | undefined;
}

/** The same with the target that holds. */
export interface KnownTarget extends CapacityTarget {
  target: number;
}

/** What {@link Snowglobe.autoscale} takes. */
export interface AutoscaleOptions {
  TableName: string;
  /** A global index of the table. Without it, the capacity of the table itself moves. */
  IndexName?: string | undefined;
  /** Read capacity; `null` leaves it where it is from now on. */
  read?: CapacityTarget | null | undefined;
  /** Write capacity; `null` leaves it where it is from now on. */
  write?: CapacityTarget | null | undefined;
}

/** What moves by itself of a table or an index. */
export interface Autoscaling {
  read?: KnownTarget;
  write?: KnownTarget;
}

/** Bounds that somebody has given, with the target. `form` says what else could stand there. @throws TypeError for wrong ones */
export function targetOf(name: string, given: unknown, form: string): KnownTarget {
  expect(isRecord(given), name, given, `an object such as { min: 5, max: 100, target: 70 }, or ${form}`);
  refuseUnknown(`member of ${name}`, given as object, ['min', 'max', 'target']);
  const { min, max, target = 70 } = given as unknown as CapacityTarget;
  expect(Number.isInteger(min) && min >= 1, `${name}.min`, min, 'a whole number from 1 on');
  expect(Number.isInteger(max) && max >= min, `${name}.max`, max, 'a whole number, and at least min');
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

/** A table, or a global index of it. */
export interface ScaledTable {
  TableName: string;
  IndexName?: string | undefined;
}

/** What belongs to the reads and to the writes of a table or an index. */
export interface ByAccess<Settings> {
  read?: Settings | undefined;
  write?: Settings | undefined;
}

/** The request that changes settings of a table of this region, whether or not it has replicas elsewhere. */
export function scalingRequest(
  { TableName, IndexName }: ScaledTable,
  { read, write }: ByAccess<AutoScalingSettingsUpdate>,
): UpdateTableReplicaAutoScalingInput {
  // With `IsRegional`, the engine does not look at the name.
  const replica = { RegionName: 'here' };
  const regional = { TableName, IsRegional: true };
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

/** What the answer says of the table or the index. */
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

/** The request that `db.autoscale()` makes. */
export function autoscaleRequest(options: AutoscaleOptions): UpdateTableReplicaAutoScalingInput {
  expect(isRecord(options), 'options', options, "an object such as { TableName: 'Movie', write: { min: 5, max: 100 } }");
  refuseUnknown('option', options, ['TableName', 'IndexName', 'read', 'write']);
  return scalingRequest(options, { read: settings('read', options.read), write: settings('write', options.write) });
}

function target(settings: AutoScalingSettingsDescription | undefined): KnownTarget | undefined {
  const policy = settings?.ScalingPolicies?.[0]?.TargetTrackingScalingPolicyConfiguration;
  if (policy === undefined) return undefined;
  return { min: settings!.MinimumUnits!, max: settings!.MaximumUnits!, target: policy.TargetValue! };
}

/** What `db.autoscale()` returns. */
export function autoscalingOf(answer: UpdateTableReplicaAutoScalingOutput, index: string | undefined): Autoscaling {
  const settings = scalingOf(answer, index);
  const [read, write] = [target(settings.read), target(settings.write)];
  return { ...(read && { read }), ...(write && { write }) };
}
