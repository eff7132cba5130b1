// What a table is to be, whatever describes it: a request for CreateTable, and the settings that other operations make.
import { isRecord } from '../../base/checks.js';
import type { CreateTableInput } from '../../base/types/api.js';

/** A value of JSON or YAML that is an object. */
export type Document = Record<string, unknown>;

/** A table to be created. */
export interface TableDefinition {
  readonly create: CreateTableInput;
  /** The attribute by which items expire. */
  readonly expiry: string | undefined;
  /** The input of UpdateContinuousBackups, without the table's name; undefined where point-in-time recovery is off. */
  readonly recovery: Document | undefined;
  /** All replicas of a global table. They are not created; rehearsals price them. */
  readonly replicas?: readonly ReplicaDefinition[];
}

/** A replica, with the settings that affect its bill. Those that are undefined are the table's. */
export interface ReplicaDefinition {
  readonly region: string;
  readonly tableClass?: unknown;
  readonly hasRecovery?: boolean;
  readonly reads?: unknown;
}

/** The objects of a list; none where there is no list. */
export function documents(value: unknown): Document[] {
  return Array.isArray(value) ? value.filter(isRecord) : [];
}

/** How a member is read. Templates write numbers and truth values as texts, too. */
export type Shape = 'text' | 'integer' | 'boolean' | readonly [Shape] | { readonly [member: string]: Shape };

const throughput = { ReadCapacityUnits: 'integer', WriteCapacityUnits: 'integer' } as const;
const onDemand = { MaxReadRequestUnits: 'integer', MaxWriteRequestUnits: 'integer' } as const;
const warm = { ReadUnitsPerSecond: 'integer', WriteUnitsPerSecond: 'integer' } as const;
const index = {
  IndexName: 'text',
  KeySchema: [{ AttributeName: 'text', KeyType: 'text' }],
  Projection: { ProjectionType: 'text', NonKeyAttributes: ['text'] },
} as const;

/** The members of CreateTable that are taken over. */
const table = {
  TableName: 'text',
  AttributeDefinitions: [{ AttributeName: 'text', AttributeType: 'text' }],
  KeySchema: index.KeySchema,
  LocalSecondaryIndexes: [index],
  GlobalSecondaryIndexes: [{ ...index, ProvisionedThroughput: throughput, OnDemandThroughput: onDemand, WarmThroughput: warm }],
  VectorIndexes: [
    {
      IndexName: 'text',
      VectorAttribute: { AttributeName: 'text', AttributeType: 'text' },
      SearchSchema: [{ AttributeName: 'text', SearchSchemaElementType: 'text' }],
      Projection: index.Projection,
      Dimensions: 'integer',
      DistanceFunction: 'text',
    },
  ],
  BillingMode: 'text',
  ProvisionedThroughput: throughput,
  OnDemandThroughput: onDemand,
  WarmThroughput: warm,
  StreamSpecification: { StreamEnabled: 'boolean', StreamViewType: 'text' },
  Tags: [{ Key: 'text', Value: 'text' }],
  TableClass: 'text',
  DeletionProtectionEnabled: 'boolean',
} as const satisfies Shape;

export { table as tableShape };

/** The names of the members that a definition is made of. */
export const tableMembers: readonly string[] = Object.keys(table);

/** What of a value has a shape. What is left out, empty or of another kind is undefined. */
function shaped(value: unknown, shape: Shape): unknown {
  if (value === undefined || value === null) return undefined;
  if (typeof shape === 'string') return scalar(value, shape);
  if (Array.isArray(shape)) {
    const members = (Array.isArray(value) ? value : [value]).map((member) => shaped(member, shape[0]));
    const kept = members.filter((member) => member !== undefined);
    return kept.length === 0 ? undefined : kept;
  }
  if (!isRecord(value)) return undefined;
  const members = Object.entries(shape).map(([name, inner]) => [name, shaped(value[name], inner)] as const);
  const kept = members.filter(([, member]) => member !== undefined);
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

function scalar(value: unknown, kind: 'text' | 'integer' | 'boolean'): unknown {
  if (typeof value === 'object') return undefined;
  const text = String(value);
  if (kind === 'text') return text;
  if (kind === 'boolean') return isTrue(text);
  // What is no number stays as it is, and the region says so.
  return /^-?\d+$/.test(text) ? Number(text) : text;
}

/** Describes the first field that should be an integer but is not. DynamoDB's own error names neither the field nor the value. */
export function findNonInteger(value: unknown, shape: Shape = table, name = ''): string | undefined {
  if (shape === 'integer' && typeof value === 'string') return `${name} must be an integer, not '${value}'`;
  if (typeof shape === 'string') return undefined;
  const shapeOf = (key: string): Shape => (shape as Record<string, Shape>)[Array.isArray(shape) ? 0 : key] ?? 'text';
  return Object.entries(value ?? {})
    .map(([key, field]) => findNonInteger(field, shapeOf(key), key))
    .find(Boolean);
}

/** Whether a setting is on, in the words of JSON and of YAML 1.1. */
export function isTrue(value: unknown): boolean {
  return /^(?:true|yes|on)$/i.test(String(value));
}

/** The definition that a table's members, named as CreateTable names them, come to. */
export function tableDefinition(members: Document, expiry?: string, recovery?: Document): TableDefinition {
  const create = (shaped(members, table) ?? {}) as CreateTableInput;
  // DescribeTable and Terraform report the capacity of what is billed by request as 0, and its limits as -1.
  for (const part of [create, ...(create.GlobalSecondaryIndexes ?? [])]) {
    if (Object.values(part.ProvisionedThroughput ?? { none: 1 }).every((units) => units === 0))
      delete part.ProvisionedThroughput;
    if (Object.values(part.OnDemandThroughput ?? { none: 1 }).every((units) => units === -1)) delete part.OnDemandThroughput;
  }
  if (create.StreamSpecification?.StreamEnabled === false) delete create.StreamSpecification;
  return { create, expiry, recovery };
}

/** The input of UpdateContinuousBackups for a table whose point-in-time recovery is on. */
export function recoveryOf(isOn: unknown, days: unknown): Document | undefined {
  if (!isTrue(isOn)) return undefined;
  const period = days === undefined || days === null || days === '' ? {} : { RecoveryPeriodInDays: Number(days) };
  return { PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true, ...period } };
}

/** A part of a template that may be left out. */
export function section(document: unknown, name: string): Document {
  const found = isRecord(document) && Object.hasOwn(document, name) ? document[name] : undefined;
  return isRecord(found) ? found : {};
}
