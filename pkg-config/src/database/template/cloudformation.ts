// The tables of CloudFormation templates, also of those that SAM and the CDK write.
import { isRecord } from '../../base/checks.js';
import {
  type Document,
  documents,
  isTrue,
  recoveryOf,
  section,
  type TableDefinition,
  tableDefinition,
  tableMembers,
} from './definition.js';
import { canHideTable, warnOfOtherSections, warnSkipped } from './hidden-tables.js';
import { withIncludes } from './includes.js';
import { isTable, Resolver, type Surroundings } from './intrinsics.js';
import { warnOf } from './lint.js';
import { lintResource } from './lint-resource.js';

/** The files that a template references, by their path relative to it. */
export interface Directory {
  /** The first document of a JSON or YAML file, or the text of any other; undefined if there is no such file. */
  read(file: string): unknown;
}

/** A template, and where the files that it names are found. */
export interface Stack {
  readonly template: Document;
  /** Only a template that was read from a file can reference other files. */
  readonly directory?: Directory | undefined;
  /** The stack's name, where the CDK says it. */
  readonly name?: string | undefined;
  /** Reads the template of a stack inside this one; undefined if there is no such file. */
  readonly nested?: ((path: string) => Promise<Stack | undefined>) | undefined;
}

export function isTemplate(document: Document): boolean {
  return isRecord(document['Resources']);
}

/** Whether a resource can be a table, a misspelt one, or a stack with tables. */
export function isRelevantType(type: unknown): boolean {
  return /^AWS::(?:DynamoDB::|Serverless::(?:SimpleTable|Application)$|CloudFormation::Stack$)/i.test(String(type));
}

/** The tables of all stacks, which may import from each other. */
export async function stackTables(stacks: readonly Stack[], around: Surroundings): Promise<TableDefinition[]> {
  const resolvers: Resolver[] = [];
  const imported = (name: string): unknown => {
    for (const resolver of resolvers) {
      const value = resolver.exported(name);
      if (value !== undefined) return value;
    }
    return undefined;
  };
  for (const stack of stacks) {
    const template = expanded(stack, around);
    around.open.allow(Object.keys(section(template, 'Parameters')), template);
    resolvers.push(new Resolver(template, { ...around, imported, stack: stack.name }));
  }
  const tables = await Promise.all(stacks.map((stack, at) => tablesOf(resolvers[at]!, stack, { ...around, imported })));
  return tables.flat();
}

function expanded(stack: Stack, { budget }: Surroundings): Document {
  const template = withIncludes(stack, budget, isRelevantType);
  warnOfOtherSections(template);
  return template;
}

/** Warns if a resource that is neither a table nor a nested stack can create tables. */
export function skipResource(id: string, resource: unknown): void {
  if (!canHideTable(resource)) return;
  const type = isRecord(resource) ? resource['Type'] : undefined;
  const reason = typeof type === 'string' ? `the type ${type} is not supported` : 'its Type is missing or unresolved';
  warnSkipped(`${id} and any tables or indexes that it creates`, reason);
}

/** Stacks within stacks go no deeper: one that contains itself would never end. */
const NESTED_MAX = 10;

async function tablesOf(resolver: Resolver, stack: Stack, around: Surroundings, depth = 0): Promise<TableDefinition[]> {
  const tables: TableDefinition[] = [];
  for (const [id, resource] of Object.entries(resolver.resources)) {
    around.budget.spend(1);
    if (!isRecord(resource) || !isRelevantType(resource['Type'])) {
      skipResource(id, resource);
      continue;
    }
    if (!resolver.holds(resolver.resolve(resource['Condition']))) continue;
    const type = String(resource['Type']);
    if (isTable(resource)) tables.push(definition(resolver, id, resource, around.region));
    else if (isStack(resource)) tables.push(...(await nestedTables(resolver, id, resource, stack, around, depth + 1)));
    else warnOf([`${id} has the unknown type ${type}, and is ignored`]);
  }
  return tables;
}

function isStack({ Type }: Document): boolean {
  return Type === 'AWS::CloudFormation::Stack' || Type === 'AWS::Serverless::Application';
}

/** The tables of a stack within a stack, whose template is a file beside. Whoever expects its tables is told if there is none. */
async function nestedTables(
  resolver: Resolver,
  id: string,
  resource: Document,
  stack: Stack,
  around: Surroundings,
  depth: number,
): Promise<TableDefinition[]> {
  const properties = section(resource, 'Properties');
  const path = section(resource, 'Metadata')['aws:asset:path'] ?? properties['TemplateURL'] ?? properties['Location'];
  const isFile = typeof path === 'string' && !/^\w+:\/\//.test(path);
  const inner = isFile ? await stack.nested?.(path) : undefined;
  if (inner === undefined) {
    warnSkipped(`the nested stack ${id} and its tables`, 'its template is not a local file');
    return [];
  }
  if (depth > NESTED_MAX)
    throw new Error(`The stack ${path} is nested more than ${NESTED_MAX} levels deep. Does it include itself?`);
  around.budget.spend(100);
  const parameters = section(properties, 'Parameters');
  const passed = (name: string): unknown => resolver.resolve(parameters[name]);
  return tablesOf(new Resolver(expanded(inner, around), { ...around, passed }), inner, around, depth);
}

/** The members of a table's properties that are not members of CreateTable as well. */
const OTHERS = [
  'TimeToLiveSpecification',
  'PointInTimeRecoverySpecification',
  'PrimaryKey',
  'Replicas',
  'WriteProvisionedThroughputSettings',
  'WriteOnDemandThroughputSettings',
];

function definition(resolver: Resolver, id: string, resource: Document, region: string): TableDefinition {
  // A string in place of the properties is a reference to an unresolved value.
  if (typeof resource['Properties'] === 'string') resolver.resolve(resource['Properties']);
  const given = section(resource, 'Properties');
  const properties: Document = { TableName: resolver.nameOf(id) };
  // Roles, keys and the like that the other properties refer to exist on AWS only.
  for (const name of [...tableMembers, ...OTHERS]) {
    if (name !== 'TableName') properties[name] = resolver.resolve(given[name]);
  }
  const { Tags, KeySchema, StreamSpecification, TimeToLiveSpecification: expiry } = properties;
  const tags = isRecord(Tags) ? Object.entries(Tags).map(([Key, Value]) => ({ Key, Value })) : documents(Tags);
  properties['Tags'] = tags.map((tag) => ({ ...tag, Value: tag['Value'] ?? '' }));
  if (isRecord(KeySchema) && 'HashKeyElement' in KeySchema) Object.assign(properties, legacyKeys(KeySchema));
  warnOf(lintResource(id, { ...resource, Properties: { ...given, ...properties } }));
  // A template names the view only.
  if (isRecord(StreamSpecification)) properties['StreamSpecification'] = { StreamEnabled: true, ...StreamSpecification };
  const type = resource['Type'];
  const own = type === 'AWS::DynamoDB::GlobalTable' ? replicaOf(properties, region) : {};
  if (type === 'AWS::Serverless::SimpleTable') Object.assign(properties, simple(properties));
  Object.assign(properties, own);
  const recovery = section(properties, 'PointInTimeRecoverySpecification');
  const table = tableDefinition(
    properties,
    isRecord(expiry) && isTrue(expiry['Enabled']) ? String(expiry['AttributeName']) : undefined,
    recoveryOf(recovery['PointInTimeRecoveryEnabled'], recovery['RecoveryPeriodInDays']),
  );
  const replicas = documents(properties['Replicas']).map((replica) => ({
    region: String(replica['Region']),
    tableClass: replica['TableClass'] ?? 'STANDARD',
    hasRecovery: isTrue(section(replica, 'PointInTimeRecoverySpecification')['PointInTimeRecoveryEnabled']),
    reads: readCapacityOf(replica),
  }));
  return replicas.length === 0 ? table : { ...table, replicas };
}

/** The key schema of API version 2011-12-05, which CloudFormation still accepts. */
function legacyKeys({ HashKeyElement, RangeKeyElement }: Document): Document {
  const keys = documents([HashKeyElement, RangeKeyElement]);
  return {
    AttributeDefinitions: keys,
    KeySchema: keys.map(({ AttributeName }, at) => ({ AttributeName, KeyType: at === 0 ? 'HASH' : 'RANGE' })),
  };
}

/** What SAM makes of a `SimpleTable`. */
function simple(properties: Document): Document {
  const { Name = 'id', Type = 'String' } = section(properties, 'PrimaryKey');
  return {
    AttributeDefinitions: [{ AttributeName: Name, AttributeType: String(Type).charAt(0) }],
    KeySchema: [{ AttributeName: Name, KeyType: 'HASH' }],
    BillingMode: properties['ProvisionedThroughput'] === undefined ? 'PAY_PER_REQUEST' : 'PROVISIONED',
  };
}

/** The members of a global table that its replica in this region has; the first replica stands for a region without one. */
function replicaOf(properties: Document, region: string): Document {
  const replicas = documents(properties['Replicas']);
  const replica = replicas.find(({ Region }) => Region === region) ?? replicas[0] ?? {};
  const isOnDemand = properties['BillingMode'] === 'PAY_PER_REQUEST';
  const capacity = (table: Document, own: Document): Document => {
    const provisioned = {
      ReadCapacityUnits: readCapacityOf(own),
      WriteCapacityUnits: least(section(table, 'WriteProvisionedThroughputSettings')['WriteCapacityAutoScalingSettings']),
    };
    const limits = { ...section(table, 'WriteOnDemandThroughputSettings'), ...section(own, 'ReadOnDemandThroughputSettings') };
    return isOnDemand ? { OnDemandThroughput: limits } : { ProvisionedThroughput: provisioned };
  };
  const indexes = documents([properties['GlobalSecondaryIndexes']].flat()).map((index) => {
    const own = documents(replica['GlobalSecondaryIndexes']).find(({ IndexName }) => IndexName === index['IndexName']);
    return { ...index, ...capacity(index, own ?? replica) };
  });
  const { Tags, TableClass, DeletionProtectionEnabled, PointInTimeRecoverySpecification } = replica;
  return {
    ...capacity(properties, replica),
    GlobalSecondaryIndexes: indexes,
    Tags,
    TableClass,
    DeletionProtectionEnabled,
    PointInTimeRecoverySpecification,
  };
}

function readCapacityOf(replica: Document): unknown {
  const read = section(replica, 'ReadProvisionedThroughputSettings');
  return read['ReadCapacityUnits'] ?? least(read['ReadCapacityAutoScalingSettings']);
}

/** The capacity that a table begins with where it scales by itself. */
function least(scaling: unknown): unknown {
  const { SeedCapacity, MinCapacity } = isRecord(scaling) ? scaling : {};
  return SeedCapacity ?? MinCapacity;
}
