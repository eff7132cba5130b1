// The tables of Terraform and OpenTofu: of a plan or a state as `terraform show -json` prints them, and of a state file.
import { isRecord } from '../../base/checks.js';
import { type Document, documents, isTrue, recoveryOf, section, type TableDefinition, tableDefinition } from './definition.js';
import { containsTable, definitionsIn, warnOfOtherIndexes, warnSkipped } from './hidden-tables.js';
import { warnOf } from './lint.js';
import type { OpenNames } from './open-names.js';

/** A resource: its address in the configuration, and its attributes. */
interface Resource {
  readonly address: string;
  readonly type: string;
  readonly values: Document;
}

export function isTerraform(document: Document): boolean {
  const isShown = 'format_version' in document && ('planned_values' in document || 'values' in document);
  return isShown || ('terraform_version' in document && Array.isArray(document['resources']));
}

export function terraformTables(document: Document, open: OpenNames): TableDefinition[] {
  const root = section(section(document, 'planned_values' in document ? 'planned_values' : 'values'), 'root_module');
  const resources = Array.isArray(document['resources']) ? stored(document['resources']) : shown(root);
  const tables = resources.filter(({ type }) => type === 'aws_dynamodb_table').map((table) => tableOf(table, open));
  for (const resource of resources) {
    const { address, type } = resource;
    if (type === 'aws_dynamodb_global_secondary_index') addIndex(resource, tables, open);
    else if (canHideTable(resource))
      warnSkipped(`${address} and any tables or indexes that it creates`, `the type ${type} is not supported`);
  }
  const unknown = documents(document['resource_changes']).filter(
    ({ type, mode, change }) =>
      type === 'aws_dynamodb_table' &&
      mode !== 'data' &&
      INDEXES.some((name) => section(change, 'after_unknown')[name] === true),
  );
  if (unknown.length > 0)
    warnSkipped(
      `any index blocks of ${unknown.map(({ address }) => address).join(', ')}`,
      'the plan marks them as known after apply',
    );
  return tables.map(definition);
}

const INDEXES = ['global_secondary_index', 'local_secondary_index'];

/** A copy of a table's attributes, to which indexes can be added. */
function tableOf({ address, values }: Resource, open: OpenNames): Document {
  if (documents(values['import_table']).length > 0) warnOf([`${address} has the block import_table, which is ignored`]);
  warnOfOtherIndexes(address, values, INDEXES);
  const indexes = INDEXES.map((name) => [name, definitionsIn(values[name], address)]);
  // A plan leaves out what is known only once it is carried out.
  return { ...values, ...Object.fromEntries(indexes), name: values['name'] ?? open.ask(`${address}.name`) };
}

/** Adds a GSI that is a resource of its own to its table. */
function addIndex({ address, values }: Resource, tables: readonly Document[], open: OpenNames): void {
  const [table, name] = ['table_name', 'index_name'].map((field) => values[field] ?? open.get(`${address}.${field}`));
  const owners = tables.filter((owner) => owner['name'] === String(table).split('/').at(-1));
  if (table === undefined || name === undefined) {
    warnSkipped(address, `provide the parameter ${address}.${table === undefined ? 'table_name' : 'index_name'}`);
    return;
  }
  if (owners.length === 0) warnSkipped(`the index ${name} (${address})`, `its table ${table} is not in the template`);
  const units = block(values, 'provisioned_throughput');
  const keys = documents(values['key_schema']).map((key) => ({ name: key['attribute_name'], type: key['attribute_type'] }));
  for (const owner of owners) {
    // A refreshed state has the index and its attributes in the table too.
    const attributes = [...documents(owner['attribute']), ...keys];
    owner['attribute'] = [...new Map(attributes.map((key) => [`${key['type']} ${key['name']}`, key])).values()];
    owner['global_secondary_index'] = [
      ...documents(owner['global_secondary_index']).filter((other) => other['name'] !== name),
      {
        ...values,
        ...block(values, 'projection'),
        name,
        read_capacity: units['read_capacity_units'] ?? owner['read_capacity'],
        write_capacity: units['write_capacity_units'] ?? owner['write_capacity'],
      },
    ];
  }
}

function canHideTable({ type, values }: Resource): boolean {
  if (/cloudformation_stack(?:_set)?$/.test(type)) return !values['template_body'] || containsTable(values['template_body']);
  if (type === 'aws_cloudcontrolapi_resource') return /DynamoDB/.test(String(values['type_name']));
  return /^awscc_dynamodb_.*table$|_dynamodb_.*index$/.test(type);
}

const managed = (resources: unknown): Document[] => documents(resources).filter(({ mode }) => mode !== 'data');

function shown(module: Document): Resource[] {
  const own = managed(module['resources']).map((resource) => ({
    address: String(resource['address']),
    type: String(resource['type']),
    values: section(resource, 'values'),
  }));
  return [...own, ...documents(module['child_modules']).flatMap(shown)];
}

function stored(resources: unknown): Resource[] {
  return managed(resources).flatMap(({ type, name, instances }) =>
    documents(instances).map((instance) => ({
      address: `${type}.${name}`,
      type: String(type),
      values: section(instance, 'attributes'),
    })),
  );
}

/** A block that may be there once: the first of a list. */
const block = (values: Document, name: string): Document => documents([values[name]].flat())[0] ?? {};

function keySchema(values: Document): Document[] {
  const keys = documents(values['key_schema']).map((key) => ({
    AttributeName: key['attribute_name'],
    KeyType: key['key_type'],
  }));
  if (keys.length > 0) return keys;
  const { hash_key: hash, range_key: range } = values;
  const sort = typeof range === 'string' && range !== '' ? [{ AttributeName: range, KeyType: 'RANGE' }] : [];
  return [{ AttributeName: hash, KeyType: 'HASH' }, ...sort];
}

/** A state keeps the settings of the other billing mode, which the provider does not send. */
function capacity(values: Document, { billing_mode }: Document): Document {
  if (billing_mode !== 'PAY_PER_REQUEST')
    return {
      ProvisionedThroughput: { ReadCapacityUnits: values['read_capacity'], WriteCapacityUnits: values['write_capacity'] },
    };
  const limits = block(values, 'on_demand_throughput');
  return {
    OnDemandThroughput: {
      MaxReadRequestUnits: limits['max_read_request_units'] || undefined,
      MaxWriteRequestUnits: limits['max_write_request_units'] || undefined,
    },
  };
}

function index(values: Document): Document {
  const projection = { ProjectionType: values['projection_type'], NonKeyAttributes: values['non_key_attributes'] };
  return { IndexName: values['name'], KeySchema: keySchema(values), Projection: projection };
}

function definition(values: Document): TableDefinition {
  const tags = isRecord(values['tags_all']) ? values['tags_all'] : section(values, 'tags');
  const expiry = block(values, 'ttl');
  const recovery = block(values, 'point_in_time_recovery');
  const table = tableDefinition(
    {
      TableName: values['name'],
      AttributeDefinitions: documents(values['attribute']).map(({ name, type }) => ({
        AttributeName: name,
        AttributeType: type,
      })),
      KeySchema: keySchema(values),
      LocalSecondaryIndexes: documents(values['local_secondary_index']).map((local) =>
        index({ ...local, hash_key: values['hash_key'] }),
      ),
      GlobalSecondaryIndexes: documents(values['global_secondary_index']).map((global) => ({
        ...index(global),
        ...capacity(global, values),
      })),
      BillingMode: values['billing_mode'],
      ...capacity(values, values),
      StreamSpecification: isTrue(values['stream_enabled'])
        ? { StreamEnabled: true, StreamViewType: values['stream_view_type'] }
        : undefined,
      Tags: Object.entries(tags).map(([Key, Value]) => ({ Key, Value })),
      TableClass: values['table_class'],
      DeletionProtectionEnabled: values['deletion_protection_enabled'],
    },
    isTrue(expiry['enabled']) ? String(expiry['attribute_name']) : undefined,
    recoveryOf(recovery['enabled'], recovery['recovery_period_in_days']),
  );
  const others = documents(values['replica']).map((replica) => ({
    region: String(replica['region_name']),
    hasRecovery: isTrue(replica['point_in_time_recovery']),
  }));
  // Older providers do not record the table's own region.
  return others.length === 0 ? table : { ...table, replicas: [{ region: String(values['region'] ?? 'primary') }, ...others] };
}
