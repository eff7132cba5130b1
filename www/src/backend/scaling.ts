// Application Auto Scaling, as an endpoint answers it to AWS's clients. It is loaded when somebody asks what moves by itself.
import type { AutoscaleOptions, Autoscaling, KnownTarget } from 'snowglobe';
import type { Document, SavedScaling } from './backend.js';

const ACCESSES = ['read', 'write'] as const;
type Access = (typeof ACCESSES)[number];

/** How the service names what it scales. */
interface Place {
  readonly ServiceNamespace: 'dynamodb';
  readonly ResourceId: string;
  readonly ScalableDimension: string;
}

type Call = (operation: string, input: object) => Promise<Document>;

/** Does what `db.autoscale()` does. `call` calls an operation of the service. */
export async function autoscaleBy(call: Call, { TableName, IndexName, ...changes }: AutoscaleOptions): Promise<Autoscaling> {
  const ResourceId = resourceIdOf(TableName, IndexName);
  const kind = IndexName === undefined ? 'table' : 'index';
  const placeOf = (access: Access): Place => ({
    ServiceNamespace: 'dynamodb',
    ResourceId,
    ScalableDimension: `dynamodb:${kind}:${access === 'read' ? 'Read' : 'Write'}CapacityUnits`,
  });
  for (const access of ACCESSES) {
    const change = changes[access];
    if (change === undefined) continue;
    const place = placeOf(access);
    if (change === null) {
      await call('DeregisterScalableTarget', place);
      continue;
    }
    await call('RegisterScalableTarget', { ...place, MinCapacity: change.min, MaxCapacity: change.max });
    // A target can have only one policy, so an existing one keeps its name.
    const [existing] = (await call('DescribeScalingPolicies', place))['ScalingPolicies'] as readonly Policy[];
    await call('PutScalingPolicy', {
      ...place,
      PolicyName: existing?.PolicyName ?? `DynamoDB${access === 'read' ? 'Read' : 'Write'}CapacityUtilization:${ResourceId}`,
      PolicyType: 'TargetTrackingScaling',
      TargetTrackingScalingPolicyConfiguration: { TargetValue: change.target ?? 70 },
    });
  }
  const { targets, policies } = await describe(call, ResourceId);
  const found = ACCESSES.map((access): [Access, KnownTarget | undefined] => {
    const isOf = ({ ScalableDimension }: Place) => ScalableDimension === placeOf(access).ScalableDimension;
    const target = targets.find(isOf);
    const policy = policies.find(isOf);
    if (target === undefined || policy === undefined) return [access, undefined];
    const { MinCapacity: min, MaxCapacity: max } = target;
    return [access, { min, max, target: policy.TargetTrackingScalingPolicyConfiguration.TargetValue }];
  });
  return Object.fromEntries(found.filter(([, target]) => target !== undefined));
}

/** The requests that register the targets and policies of a table or an index again, with all their settings. */
export async function registrationsOf(call: Call, TableName: string, IndexName: string | undefined): Promise<SavedScaling> {
  const { targets, policies } = await describe(call, resourceIdOf(TableName, IndexName));
  const placeOf = ({ ServiceNamespace, ResourceId, ScalableDimension }: Place) => ({
    ServiceNamespace,
    ResourceId,
    ScalableDimension,
  });
  return [
    ...targets.map((target) => {
      const { MinCapacity, MaxCapacity, SuspendedState } = target;
      return ['RegisterScalableTarget', { ...placeOf(target), MinCapacity, MaxCapacity, SuspendedState }] as const;
    }),
    ...policies.map((policy) => {
      const { PolicyName, PolicyType, TargetTrackingScalingPolicyConfiguration } = policy;
      return [
        'PutScalingPolicy',
        { ...placeOf(policy), PolicyName, PolicyType, TargetTrackingScalingPolicyConfiguration },
      ] as const;
    }),
  ];
}

function resourceIdOf(TableName: string, IndexName: string | undefined): string {
  return IndexName === undefined ? `table/${TableName}` : `table/${TableName}/index/${IndexName}`;
}

async function describe(call: Call, ResourceId: string) {
  const asked = { ServiceNamespace: 'dynamodb' };
  const [{ ScalableTargets }, { ScalingPolicies }] = await Promise.all([
    call('DescribeScalableTargets', { ...asked, ResourceIds: [ResourceId] }),
    call('DescribeScalingPolicies', { ...asked, ResourceId }),
  ]);
  return { targets: ScalableTargets as readonly Target[], policies: ScalingPolicies as readonly Policy[] };
}

interface Target extends Place {
  readonly SuspendedState?: object;
  readonly MinCapacity: number;
  readonly MaxCapacity: number;
}

interface Policy extends Place {
  readonly PolicyName: string;
  readonly PolicyType: string;
  readonly TargetTrackingScalingPolicyConfiguration: { readonly TargetValue: number };
}
