// Application Auto Scaling for AWS's clients of `snowglobe serve`: the operations that set and tell what moves the provisioned capacity of
// tables and global indexes.

import { signedRegion } from '../client/http.js';
import type { Snowglobe } from '../database/snowglobe.js';
import { type ByAccess, type ScaledTable, scalingOf, scalingRequest } from '../metrics/autoscale.js';
import type { AutoScalingSettingsDescription, AutoScalingSettingsUpdate } from '../types/api.js';
import { type Authorizer, type Denial, tableDenial } from './access.js';
import { type BodyReply, json, type ServerRequest } from './messages.js';

/** The methods of a database that this calls. */
export type ScaledDatabase = Pick<Snowglobe, 'updateTableReplicaAutoScaling' | 'listTables' | 'describeTable'>;

/** The database that a request for a region is about; `undefined` for a request that names none. */
export type ScaledRegions = (region: string | undefined) => ScaledDatabase;

/** The service, by the name that its clients send. */
const TARGET = 'AnyScaleFrontendService.';
const NAMESPACE = 'dynamodb';
/** What else the service scales on AWS. There is nothing of it here. */
const OTHERS = [
  'ecs',
  'elasticmapreduce',
  'ec2',
  'appstream',
  'rds',
  'sagemaker',
  'custom-resource',
  'comprehend',
  'lambda',
  'cassandra',
  'kafka',
  'elasticache',
  'neptune',
  'workspaces',
];

/** A request that the service refuses. */
class Refusal extends Error {
  constructor(
    override readonly name: string,
    message: string,
  ) {
    super(message);
  }
}

/** What is scaled: the reads or the writes of a table or a global index. */
interface Place extends ScaledTable {
  readonly access: keyof ByAccess<unknown>;
}

/** The members of requests that are read here. Others are ignored. */
interface Input {
  ServiceNamespace?: string;
  ResourceId?: string;
  ResourceIds?: string[];
  ScalableDimension?: string;
  MinCapacity?: number;
  MaxCapacity?: number;
  RoleARN?: string;
  PolicyName?: string;
  PolicyNames?: string[];
  PolicyType?: string;
  TargetTrackingScalingPolicyConfiguration?: {
    TargetValue: number;
    DisableScaleIn?: boolean;
    ScaleInCooldown?: number;
    ScaleOutCooldown?: number;
  };
}

type Settings = AutoScalingSettingsDescription;

/** How the service names a place. */
function named({ TableName, IndexName, access }: Place) {
  const resource = IndexName === undefined ? `table/${TableName}` : `table/${TableName}/index/${IndexName}`;
  const units = access === 'read' ? 'ReadCapacityUnits' : 'WriteCapacityUnits';
  const dimension = `dynamodb:${IndexName === undefined ? 'table' : 'index'}:${units}`;
  return { ServiceNamespace: NAMESPACE, ResourceId: resource, ScalableDimension: dimension };
}

function placeOf({ ServiceNamespace, ResourceId, ScalableDimension }: Input): Place {
  if (ServiceNamespace !== NAMESPACE) {
    throw new Refusal('ValidationException', `Snowglobe supports only the ${NAMESPACE} namespace, not ${ServiceNamespace}`);
  }
  const [, TableName = '', IndexName] = /^table\/([\w.-]+)(?:\/index\/([\w.-]+))?$/.exec(ResourceId ?? '') ?? [];
  const places = (['read', 'write'] as const).map((access): Place => ({ TableName, IndexName, access }));
  const place = places.find((place) => named(place).ScalableDimension === ScalableDimension);
  if (TableName !== '' && place !== undefined) return place;
  throw new Refusal('ValidationException', `Unknown dimension ${ScalableDimension} for ${ResourceId}`);
}

/** Changes the settings of a place, or only tells them. */
async function settingsOf(db: ScaledDatabase, place: Place, update?: AutoScalingSettingsUpdate): Promise<Settings> {
  const answer = await db.updateTableReplicaAutoScaling(scalingRequest(place, { [place.access]: update }));
  return scalingOf(answer, place.IndexName)[place.access] ?? {};
}

async function registered(db: ScaledDatabase, place: Place): Promise<Settings> {
  const settings = await settingsOf(db, place);
  if (settings.MinimumUnits !== undefined) return settings;
  const { ServiceNamespace, ResourceId, ScalableDimension } = named(place);
  throw new Refusal(
    'ObjectNotFoundException',
    `No scalable target found for service namespace: ${ServiceNamespace}, resource ID: ${ResourceId}, scalable dimension: ${ScalableDimension}`,
  );
}

/** The requested targets of the tables that the caller may describe, in the order of the tables' names. */
async function all({ db, authorize }: Asked, input: Input): Promise<{ place: Place; settings: Settings }[]> {
  const { ServiceNamespace: namespace } = input;
  if (OTHERS.includes(namespace ?? '')) return [];
  if (namespace !== NAMESPACE) throw new Refusal('ValidationException', `Unknown service namespace ${namespace}`);
  const found: { place: Place; settings: Settings }[] = [];
  let next: string | undefined;
  do {
    const page = await db.listTables(next === undefined ? {} : { ExclusiveStartTableName: next });
    for (const TableName of page.TableNames ?? []) {
      if ((await tableDenial(authorize, 'DescribeTable', TableName)) !== undefined) continue;
      const answer = await db.updateTableReplicaAutoScaling(scalingRequest({ TableName }, {}));
      const indexes = answer.TableAutoScalingDescription?.Replicas?.[0]?.GlobalSecondaryIndexes ?? [];
      for (const IndexName of [undefined, ...indexes.map((index) => index.IndexName)]) {
        const settings = scalingOf(answer, IndexName);
        for (const access of ['read', 'write'] as const) {
          const own = settings[access];
          if (own?.MinimumUnits !== undefined) found.push({ place: { TableName, IndexName, access }, settings: own });
        }
      }
    }
    next = page.LastEvaluatedTableName;
  } while (next !== undefined);
  return found.filter(({ place }) => isAsked(place, input));
}

/** The policies of a place, as the service tells them. It has one at most. */
async function policies(asked: Asked, place: Place, { ScalingPolicies = [] }: Settings) {
  const { ResourceId } = named(place);
  const { Table } = await asked.db.describeTable({ TableName: place.TableName });
  const [, , , own, account] = Table!.TableArn!.split(':');
  // As DynamoDB's own answers do, ARNs name the region that the request was signed for.
  const region = asked.region ?? own;
  const described = ScalingPolicies.map(async ({ PolicyName, TargetTrackingScalingPolicyConfiguration: rule }) => {
    const id = await idOf(`${ResourceId} ${place.access} ${PolicyName}`);
    const metric = `DynamoDB${place.access === 'read' ? 'Read' : 'Write'}CapacityUtilization`;
    return {
      ...named(place),
      PolicyARN: `arn:aws:autoscaling:${region}:${account}:scalingPolicy:${id}:resource/${NAMESPACE}/${ResourceId}:policyName/${PolicyName}`,
      PolicyName,
      PolicyType: 'TargetTrackingScaling',
      TargetTrackingScalingPolicyConfiguration: { ...rule, PredefinedMetricSpecification: { PredefinedMetricType: metric } },
      Alarms: [],
    };
  });
  return Promise.all(described);
}

async function idOf(text: string): Promise<string> {
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(text)), 0, 16);
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

const isAsked = (place: Place, { ResourceIds, ResourceId, ScalableDimension }: Input): boolean => {
  const own = named(place);
  const resources = ResourceIds ?? (ResourceId === undefined ? undefined : [ResourceId]);
  return (
    (resources?.includes(own.ResourceId) ?? true) && (ScalableDimension ?? own.ScalableDimension) === own.ScalableDimension
  );
};

const bounds = ({ MinimumUnits, MaximumUnits, AutoScalingRoleArn }: Settings): AutoScalingSettingsUpdate => ({
  MinimumUnits,
  MaximumUnits,
  AutoScalingRoleArn,
});

/** What a request is about. */
interface Asked {
  readonly db: ScaledDatabase;
  /** The region that it was signed for. */
  readonly region: string | undefined;
  readonly authorize: Authorizer;
}

/** The target that a request changes. As on AWS, the caller must be allowed to describe and to update its table. */
async function changedPlace({ authorize }: Asked, input: Input): Promise<Place> {
  const place = placeOf(input);
  for (const action of ['UpdateTable', 'DescribeTable']) {
    const denial = await tableDenial(authorize, action, place.TableName);
    if (denial !== undefined) throw new Refusal(denial.name, denial.message);
  }
  return place;
}

const operations: Readonly<Record<string, (asked: Asked, input: Input) => Promise<object>>> = {
  async RegisterScalableTarget(asked, input) {
    const { MinCapacity, MaxCapacity, RoleARN } = input;
    await settingsOf(asked.db, await changedPlace(asked, input), {
      MinimumUnits: MinCapacity,
      MaximumUnits: MaxCapacity,
      AutoScalingRoleArn: RoleARN,
    });
    return {};
  },
  async DeregisterScalableTarget(asked, input) {
    const { db } = asked;
    const place = await changedPlace(asked, input);
    await registered(db, place);
    await settingsOf(db, place, { AutoScalingDisabled: true });
    return {};
  },
  async DescribeScalableTargets(asked, input) {
    const targets = await all(asked, input);
    const shown = targets.map(({ place, settings: { MinimumUnits, MaximumUnits, AutoScalingRoleArn } }) => ({
      ...named(place),
      MinCapacity: MinimumUnits,
      MaxCapacity: MaximumUnits,
      RoleARN: AutoScalingRoleArn,
    }));
    return { ScalableTargets: shown };
  },
  async PutScalingPolicy(asked, input) {
    const { db } = asked;
    const place = await changedPlace(asked, input);
    const { PolicyName, TargetTrackingScalingPolicyConfiguration: rule } = input;
    if (rule === undefined) throw new Refusal('ValidationException', 'Only target tracking policies are supported');
    await registered(db, place);
    const { TargetValue, DisableScaleIn, ScaleInCooldown, ScaleOutCooldown } = rule;
    const TargetTrackingScalingPolicyConfiguration = { TargetValue, DisableScaleIn, ScaleInCooldown, ScaleOutCooldown };
    const settings = await settingsOf(db, place, {
      ScalingPolicyUpdate: { PolicyName, TargetTrackingScalingPolicyConfiguration },
    });
    const [policy] = await policies(asked, place, settings);
    return { PolicyARN: policy?.PolicyARN, Alarms: [] };
  },
  async DeleteScalingPolicy(asked, input) {
    const { db } = asked;
    const place = await changedPlace(asked, input);
    const settings = await registered(db, place);
    if (!settings.ScalingPolicies?.some(({ PolicyName }) => PolicyName === input.PolicyName)) {
      throw new Refusal('ObjectNotFoundException', `No scaling policy found with the name ${input.PolicyName}`);
    }
    await settingsOf(db, place, { AutoScalingDisabled: true });
    await settingsOf(db, place, bounds(settings));
    return {};
  },
  async DescribeScalingPolicies(asked, input) {
    const found = await all(asked, input);
    const shown = await Promise.all(found.map(({ place, settings }) => policies(asked, place, settings)));
    const names = input.PolicyNames;
    return { ScalingPolicies: shown.flat().filter(({ PolicyName }) => names?.includes(PolicyName ?? '') ?? true) };
  },
};

export function isScaling({ headers }: ServerRequest): boolean {
  return headers['x-amz-target']?.startsWith(TARGET) === true;
}

function answer(status: number, value: object): BodyReply {
  return json(status, value, { 'content-type': 'application/x-amz-json-1.1' });
}

/** The response to a request without a valid key. */
export function rejectScaling({ message }: Denial): BodyReply {
  return answer(400, { __type: 'AccessDeniedException', message });
}

export async function answerScaling(
  regions: ScaledRegions,
  { headers, body }: ServerRequest,
  authorize: Authorizer,
): Promise<BodyReply> {
  const name = headers['x-amz-target']!.slice(TARGET.length);
  const operation = Object.hasOwn(operations, name) ? operations[name] : undefined;
  try {
    if (operation === undefined) throw new Refusal('UnknownOperationException', `Unsupported operation ${name}`);
    const input = JSON.parse(new TextDecoder().decode(body)) as Input | null;
    if (typeof input !== 'object' || input === null)
      throw new Refusal('SerializationException', 'The request body is not a JSON object');
    const region = signedRegion(headers['authorization']);
    return answer(200, await operation({ db: regions(region), region, authorize }, input));
  } catch (error) {
    // What the database refuses has AWS's name, too.
    const { name: kind, message } = error as Error;
    if (!(error instanceof Refusal || error instanceof SyntaxError || /Exception$/.test(kind))) throw error;
    return answer(400, { __type: error instanceof SyntaxError ? 'SerializationException' : kind, message });
  }
}
