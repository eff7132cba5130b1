// Application Auto Scaling for AWS's clients of `snowglobe serve`: scalable targets of tables and GSIs, their policies and their tags.

import type { Snowglobe } from '../../api/snowglobe.js';
import { isRecord } from '../../base/checks.js';
import type { AutoScalingSettingsDescription, AutoScalingSettingsUpdate, TableDescription } from '../../base/types/api.js';
import { signedRegion } from '../../database/client/http.js';
import { type ByAccess, type ScaledTable, scalingOf, scalingRequest } from '../../emulator/metrics/autoscale.js';
import { unlogged } from '../../emulator/metrics/request-log.js';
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

const TAGS_MAX = 50;
const PAGE_MAX = 50;
const NOT_SUSPENDED = { DynamicScalingInSuspended: false, DynamicScalingOutSuspended: false, ScheduledScalingSuspended: false };

/** A request that the service refuses. */
class Refusal extends Error {
  constructor(
    override readonly name: string,
    message: string,
  ) {
    super(message);
  }
}

const invalid = (message: string): Refusal => new Refusal('ValidationException', message);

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
  SuspendedState?: Partial<typeof NOT_SUSPENDED>;
  ResourceARN?: string;
  Tags?: unknown;
  TagKeys?: unknown;
  MaxResults?: number;
  NextToken?: string;
  PolicyName?: string;
  PolicyNames?: string[];
  PolicyType?: string;
  TargetTrackingScalingPolicyConfiguration?: {
    TargetValue: number;
    PredefinedMetricSpecification?: { PredefinedMetricType?: string };
    CustomizedMetricSpecification?: unknown;
    DisableScaleIn?: boolean;
    ScaleInCooldown?: number;
    ScaleOutCooldown?: number;
  };
}

/** What the engine stores for a target, beyond the fields of DynamoDB's API. */
interface TargetFields {
  SuspendedState?: Input['SuspendedState'] | undefined;
  Tags?: { Key: string; Value: string }[] | undefined;
}

type Settings = AutoScalingSettingsDescription & TargetFields;
type SettingsUpdate = AutoScalingSettingsUpdate & TargetFields;

/** A registered scalable target. */
interface Target {
  readonly place: Place;
  readonly settings: Settings;
  readonly table: TableDescription;
}

/** How the service names a place. */
function named({ TableName, IndexName, access }: Place) {
  const resource = IndexName === undefined ? `table/${TableName}` : `table/${TableName}/index/${IndexName}`;
  const units = access === 'read' ? 'ReadCapacityUnits' : 'WriteCapacityUnits';
  const dimension = `dynamodb:${IndexName === undefined ? 'table' : 'index'}:${units}`;
  return { ServiceNamespace: NAMESPACE, ResourceId: resource, ScalableDimension: dimension };
}

function placeOf({ ServiceNamespace, ResourceId, ScalableDimension }: Input): Place {
  if (ServiceNamespace !== NAMESPACE) {
    throw invalid(`Snowglobe supports only the ${NAMESPACE} namespace, not ${ServiceNamespace}`);
  }
  const [, TableName = '', IndexName] = /^table\/([\w.-]+)(?:\/index\/([\w.-]+))?$/.exec(ResourceId ?? '') ?? [];
  const places = (['read', 'write'] as const).map((access): Place => ({ TableName, IndexName, access }));
  const place = places.find((place) => named(place).ScalableDimension === ScalableDimension);
  if (TableName !== '' && place !== undefined) return place;
  throw invalid(`Unknown dimension ${ScalableDimension} for ${ResourceId}`);
}

/** Changes the settings of a place, or only tells them. */
async function settingsOf(db: ScaledDatabase, place: Place, update?: SettingsUpdate): Promise<Settings> {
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
async function all({ db, authorize }: Asked, input: Input): Promise<Target[]> {
  const { ServiceNamespace: namespace } = input;
  if (OTHERS.includes(namespace ?? '')) return [];
  if (namespace !== NAMESPACE) throw invalid(`Unknown service namespace ${namespace}`);
  const found: Target[] = [];
  let next: string | undefined;
  do {
    const page = await db.listTables(unlogged(next === undefined ? {} : { ExclusiveStartTableName: next }));
    for (const TableName of page.TableNames ?? []) {
      if ((await tableDenial(authorize, 'DescribeTable', TableName)) !== undefined) continue;
      const answer = await db.updateTableReplicaAutoScaling(scalingRequest({ TableName }, {}));
      const table = await tableOf(db, TableName);
      const indexes = answer.TableAutoScalingDescription?.Replicas?.[0]?.GlobalSecondaryIndexes ?? [];
      for (const IndexName of [undefined, ...indexes.map((index) => index.IndexName)]) {
        const settings = scalingOf(answer, IndexName);
        for (const access of ['read', 'write'] as const) {
          const own = settings[access];
          if (own?.MinimumUnits !== undefined) found.push({ place: { TableName, IndexName, access }, settings: own, table });
        }
      }
    }
    next = page.LastEvaluatedTableName;
  } while (next !== undefined);
  return found.filter(({ place }) => isAsked(place, input));
}

async function tableOf(db: ScaledDatabase, TableName: string): Promise<TableDescription> {
  return (await db.describeTable(unlogged({ TableName }))).Table!;
}

/** As in DynamoDB's own responses, ARNs name the region that the request was signed for. */
function locationOf(asked: Asked, table: TableDescription): { region: string; account: string } {
  const [, , , region = '', account = ''] = table.TableArn!.split(':');
  return { region: asked.region ?? region, account };
}

async function targetArn(asked: Asked, { place, table }: Omit<Target, 'settings'>): Promise<string> {
  const { region, account } = locationOf(asked, table);
  const id = await idOf(`${table.TableId} ${named(place).ResourceId} ${place.access}`);
  return `arn:aws:application-autoscaling:${region}:${account}:scalable-target/0d26${id}`;
}

const creationTime = (table: TableDescription): number => table.CreationDateTime!.getTime() / 1000;
const metricOf = ({ access }: Place): string => `DynamoDB${access === 'read' ? 'Read' : 'Write'}CapacityUtilization`;

async function describeTarget(asked: Asked, target: Target) {
  const { place, settings, table } = target;
  const role =
    'aws-service-role/dynamodb.application-autoscaling.amazonaws.com/AWSServiceRoleForApplicationAutoScaling_DynamoDBTable';
  return {
    ...named(place),
    MinCapacity: settings.MinimumUnits,
    MaxCapacity: settings.MaximumUnits,
    RoleARN: settings.AutoScalingRoleArn ?? `arn:aws:iam::${locationOf(asked, table).account}:role/${role}`,
    CreationTime: creationTime(table),
    SuspendedState: settings.SuspendedState ?? NOT_SUSPENDED,
    ScalableTargetARN: await targetArn(asked, target),
  };
}

/** A target has at most one policy. */
function describePolicies(asked: Asked, { place, settings, table }: Target) {
  const { ResourceId } = named(place);
  const { region, account } = locationOf(asked, table);
  const described = (settings.ScalingPolicies ?? []).map(
    async ({ PolicyName, TargetTrackingScalingPolicyConfiguration: rule }) => {
      const id = await idOf(`${ResourceId} ${place.access} ${PolicyName}`);
      return {
        ...named(place),
        PolicyARN: `arn:aws:autoscaling:${region}:${account}:scalingPolicy:${id}:resource/${NAMESPACE}/${ResourceId}:policyName/${PolicyName}`,
        PolicyName,
        PolicyType: 'TargetTrackingScaling',
        TargetTrackingScalingPolicyConfiguration: {
          ...rule,
          PredefinedMetricSpecification: { PredefinedMetricType: metricOf(place) },
        },
        Alarms: [],
        CreationTime: creationTime(table),
      };
    },
  );
  return Promise.all(described);
}

/** A page of results, and the token of the next. */
function paginate<Result>(
  results: Result[],
  { MaxResults = PAGE_MAX, NextToken = '0' }: Input,
): [Result[], string | undefined] {
  if (!Number.isInteger(MaxResults) || MaxResults < 1) throw invalid('MaxResults must be a positive integer');
  if (!/^\d+$/.test(NextToken)) throw new Refusal('InvalidNextTokenException', 'The NextToken is invalid');
  const end = Number(NextToken) + Math.min(MaxResults, PAGE_MAX);
  return [results.slice(Number(NextToken), end), end < results.length ? String(end) : undefined];
}

/** Validates the tags of a request, and merges them into a target's. */
function withTags({ Tags: existing = [] }: Settings, added: unknown): TargetFields {
  if (!isRecord(added)) throw invalid('Tags must be a map of strings');
  const tags = new Map(existing.map(({ Key, Value }) => [Key, Value]));
  for (const [key, value] of Object.entries(added)) {
    if (key.length < 1 || key.length > 128) throw invalid('A tag key must have 1 to 128 characters');
    if (typeof value !== 'string' || value.length > 256)
      throw invalid('A tag value must be a string of at most 256 characters');
    tags.set(key, value);
  }
  if (tags.size > TAGS_MAX) throw new Refusal('TooManyTagsException', `A scalable target can have at most ${TAGS_MAX} tags`);
  return { Tags: [...tags].map(([Key, Value]) => ({ Key, Value })) };
}

async function taggedTarget(asked: Asked, { ResourceARN }: Input): Promise<Target> {
  if (typeof ResourceARN !== 'string' || !/^arn:[^:]+:application-autoscaling:.+:scalable-target\/[\w-]+$/.test(ResourceARN)) {
    throw invalid('ResourceARN must be the ARN of a scalable target');
  }
  for (const target of await all(asked, { ServiceNamespace: NAMESPACE })) {
    if ((await targetArn(asked, target)) === ResourceARN) return target;
  }
  throw new Refusal('ResourceNotFoundException', `No scalable target found with the ARN ${ResourceARN}`);
}

async function idOf(text: string): Promise<string> {
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(text)), 0, 16);
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

const isAsked = (place: Place, { ResourceIds, ResourceId, ScalableDimension }: Input): boolean => {
  const own = named(place);
  const resources = ResourceIds ?? (ResourceId === undefined ? undefined : [ResourceId]);
  return matches(resources, own.ResourceId) && (ScalableDimension ?? own.ScalableDimension) === own.ScalableDimension;
};

/** An empty filter matches everything. */
function matches(filter: unknown, name: string | undefined): boolean {
  const names = filter ?? [];
  if (!Array.isArray(names)) throw new Refusal('SerializationException', 'Expected a list of strings');
  return names.length === 0 || names.includes(name);
}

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
    const { db } = asked;
    const { MinCapacity, MaxCapacity, RoleARN, SuspendedState, Tags } = input;
    const place = await changedPlace(asked, input);
    const table = await tableOf(db, place.TableName);
    if (table.BillingModeSummary?.BillingMode === 'PAY_PER_REQUEST') {
      throw invalid('Validation failed for scalable target. Reason: PAY_PER_REQUEST table mode is not scalable.');
    }
    const settings = await settingsOf(db, place);
    if (settings.MinimumUnits === undefined && (MinCapacity === undefined || MaxCapacity === undefined)) {
      throw invalid('MinCapacity and MaxCapacity are required to register a new scalable target');
    }
    const bounds = { MinimumUnits: MinCapacity, MaximumUnits: MaxCapacity };
    await settingsOf(db, place, { ...bounds, AutoScalingRoleArn: RoleARN, SuspendedState, ...withTags(settings, Tags ?? {}) });
    return { ScalableTargetARN: await targetArn(asked, { place, table }) };
  },
  async DeregisterScalableTarget(asked, input) {
    const { db } = asked;
    const place = await changedPlace(asked, input);
    await registered(db, place);
    await settingsOf(db, place, { AutoScalingDisabled: true });
    return {};
  },
  async DescribeScalableTargets(asked, input) {
    const [targets, NextToken] = paginate(await all(asked, input), input);
    return { ScalableTargets: await Promise.all(targets.map((target) => describeTarget(asked, target))), NextToken };
  },
  async PutScalingPolicy(asked, input) {
    const { db } = asked;
    const place = await changedPlace(asked, input);
    const { PolicyName, PolicyType = 'TargetTrackingScaling', TargetTrackingScalingPolicyConfiguration: rule } = input;
    if (!rule || PolicyType !== 'TargetTrackingScaling') throw invalid('Only target tracking policies are supported');
    if (PolicyName === undefined) throw invalid('PolicyName is required');
    const metric = rule.PredefinedMetricSpecification?.PredefinedMetricType ?? metricOf(place);
    if (metric !== metricOf(place) || rule.CustomizedMetricSpecification !== undefined) {
      throw invalid(`The scalable dimension ${input.ScalableDimension} supports only the predefined metric ${metricOf(place)}`);
    }
    const { ScalingPolicies = [] } = await registered(db, place);
    if (ScalingPolicies.some((policy) => policy.PolicyName !== PolicyName)) {
      throw invalid('Only one TargetTrackingScaling policy for a given metric specification is allowed.');
    }
    const { TargetValue, DisableScaleIn, ScaleInCooldown, ScaleOutCooldown } = rule;
    const TargetTrackingScalingPolicyConfiguration = { TargetValue, DisableScaleIn, ScaleInCooldown, ScaleOutCooldown };
    const settings = await settingsOf(db, place, {
      ScalingPolicyUpdate: { PolicyName, TargetTrackingScalingPolicyConfiguration },
    });
    const [policy] = await describePolicies(asked, { place, settings, table: await tableOf(db, place.TableName) });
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
    const { ScalingPolicies: _, ...target } = settings;
    await settingsOf(db, place, target);
    return {};
  },
  async DescribeScalingPolicies(asked, input) {
    const found = await all(asked, input);
    const policies = (await Promise.all(found.map((target) => describePolicies(asked, target)))).flat();
    const [ScalingPolicies, NextToken] = paginate(
      policies.filter(({ PolicyName }) => matches(input.PolicyNames, PolicyName)),
      input,
    );
    return { ScalingPolicies, NextToken };
  },
  async ListTagsForResource(asked, input) {
    const { Tags = [] } = (await taggedTarget(asked, input)).settings;
    return { Tags: Object.fromEntries(Tags.map(({ Key, Value }) => [Key, Value])) };
  },
  async TagResource(asked, input) {
    const { place, settings } = await taggedTarget(asked, input);
    await settingsOf(asked.db, await changedPlace(asked, named(place)), withTags(settings, input.Tags));
    return {};
  },
  async UntagResource(asked, input) {
    const { place, settings } = await taggedTarget(asked, input);
    const { TagKeys } = input;
    if (!Array.isArray(TagKeys)) throw invalid('TagKeys must be a list of strings');
    const Tags = settings.Tags?.filter(({ Key }) => !TagKeys.includes(Key));
    await settingsOf(asked.db, await changedPlace(asked, named(place)), { Tags });
    return {};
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
