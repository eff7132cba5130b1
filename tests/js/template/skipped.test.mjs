// A template's tables and indexes are created, or named in a warning.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { database, KEYED, namesOf, project, recordWarnings } from './support.mjs';

const table = (more = '') => `{ Type: 'AWS::DynamoDB::Table', Properties: { ${KEYED}, ${more} } }`;
const include = (file) => `'Fn::Transform': { Name: 'AWS::Include', Parameters: { Location: '${file}' } }`;
const stack = (more) => `Resources:\n  Main: ${table()}\n${more}\n`;
const service = (more) => `service: shop\nresources:\n${stack(more).replace(/^/gm, '  ')}\n`;
const INDEX = '{ IndexName: byId, KeySchema: [{ AttributeName: id, KeyType: HASH }], Projection: { ProjectionType: ALL } }';

const main = { name: 'Main', billing_mode: 'PAY_PER_REQUEST', hash_key: 'id', attribute: [{ name: 'id', type: 'S' }] };
const gsi = {
  table_name: 'Main',
  index_name: 'byAge',
  key_schema: [{ attribute_name: 'age', attribute_type: 'N', key_type: 'HASH' }],
  projection: [{ projection_type: 'INCLUDE', non_key_attributes: ['x'] }],
};
const state = (resources) => ({
  terraform_version: '1.11.0',
  resources: Object.entries({ aws_dynamodb_table: main, ...resources }).map(([type, attributes]) => ({
    type,
    name: 'it',
    instances: [{ attributes }],
  })),
});
const plan = (resources) => {
  const modules = Object.entries({ aws_dynamodb_table: main, ...resources }).map(([type, values]) => ({
    resources: [{ type, address: `${type}.it`, values }],
  }));
  return { format_version: '1.2', planned_values: { root_module: { child_modules: modules.reverse() } } };
};

test('what can hide a table or an index causes one warning', async (t) => {
  const resources = [
    [`  ${include('./more.yaml')}`, /AWS::Include.* in Resources .*more\.yaml/],
    [`  More: { ${include('s3://b/more.yaml')} }`, /More/],
    [`  More: ${table(include('indexes.yaml'))}`, /Resources\.More\.Properties/],
    ["  More: { Type: 'Custom::AmplifyDynamoDBTable' }", /More .*AmplifyDynamoDBTable/],
    [`  More: { Type: 'Custom::AWS', Properties: { Create: '{"KeySchema":[]}' } }`, /More/],
    ["  More: { Type: 'Shop::Data::Store::MODULE' }", /More/],
    [`  More: { Properties: { ${KEYED} } }`, /Type is missing/],
    [`  Queue: { Type: 'AWS::SQS::Queue', More: ${table()} }`, /Queue/],
    [`More: ${table()}`, /More: they are not under Resources/],
    ['Transform: [AWS::Serverless-2016-10-31, Count]', /transform Count/],
    [`  Main: ${table()}`, /the first Main/],
    [`  More: ${table('TableName: Main')}`, /Main is defined twice/],
    [`  More: ${table('GlobalSecondaryIndexes: [byId]')}`, /GlobalSecondaryIndexes/],
  ];
  const simple = '"Main": { "Type": "AWS::Serverless::SimpleTable" }';
  const KeyAttributes = { PartitionKey: { AttributeName: 'id', AttributeType: 'S' } };
  const unknown = { type: 'aws_dynamodb_table', address: 'it', change: { after_unknown: { global_secondary_index: true } } };
  const warnings = recordWarnings(t);
  for (const [template, expected] of [
    ...[stack, service].flatMap((format) => resources.map(([more, warning]) => [format(more), warning])),
    [`{ "Resources": {\n\t${simple},\n\t${simple}\n} }`, /the first Main .*line 3/],
    [`- { TableName: Main, ${KEYED} }\n`.repeat(2), /Main is defined twice/],
    [`${service('')}constructs: { more: { type: database/dynamodb-single-table } }`, /constructs/],
    [state({ awscc_dynamodb_table: {} }), /awscc_dynamodb_table\.it/],
    [state({ aws_cloudformation_stack: { template_body: stack('') } }), /aws_cloudformation_stack\.it/],
    [state({ aws_dynamodb_global_secondary_index: { ...gsi, table_name: 'Other' } }), /byAge.* Other is not in/],
    [plan({ aws_dynamodb_global_secondary_index: { ...gsi, table_name: undefined } }), /parameter .*it\.table_name/],
    [{ ...plan({}), resource_changes: [unknown] }, /known after apply/],
    [{ DataModel: [{ TableName: 'Main', KeyAttributes, VectorIndexes: [{}] }] }, /VectorIndexes of Main/],
  ]) {
    for (const create of [async () => (await database(t)).createFrom(template), () => database(t, { template })]) {
      const before = warnings().length;
      await create();
      const found = warnings().slice(before);
      assert.ok(found.length === 1 && expected.test(found[0]), JSON.stringify({ template, found }));
    }
  }
});

test('local includes are read, and unrelated resources cause no warning', async (t) => {
  const warnings = recordWarnings(t);
  const resources = `  ${include('more.yaml')}
  Api: { Type: 'AWS::Serverless::Api', Properties: { DefinitionBody: { ${include('s3://b/api.yaml')} } } }
  Replica: { Type: 'Custom::DynamoDBReplica' }`;
  for (const format of [stack, service]) {
    const db = await database(t);
    const more = `More: ${table(`GlobalSecondaryIndexes: [{ ${include('index.yaml')} }]`)}`;
    const path = await project(t, { 'main.yaml': format(resources), 'more.yaml': more, 'index.yaml': INDEX });
    assert.deepEqual(namesOf(await db.createFrom(path)), ['More', 'Main']);
    assert.equal((await db.describeTable({ TableName: 'More' })).Table.GlobalSecondaryIndexes[0].IndexName, 'byId');
  }
  assert.deepEqual(warnings(), []);
  const circular = await project(t, { 'main.yaml': stack(`  ${include('a.yaml')}`), 'a.yaml': include('a.yaml') });
  await assert.rejects((await database(t)).createFrom(circular), /deep|itself/);
});

test("Terraform's GSIs are created with the capacity of the table's billing mode", async (t) => {
  const units = { read_capacity: 5, write_capacity: 5 };
  const inline = { name: 'byAge', hash_key: 'age', ...gsi.projection[0], ...units };
  const refreshed = {
    ...main,
    ...units,
    attribute: [...main.attribute, { name: 'age', type: 'N' }],
    global_secondary_index: [inline],
  };
  const provisioned = { ...gsi, provisioned_throughput: [{ read_capacity_units: 7, write_capacity_units: 7 }] };
  for (const [values, index, reads] of [
    [main, gsi, 0],
    [refreshed, gsi, 0],
    [refreshed, undefined, 0],
    [{ ...main, ...units, billing_mode: 'PROVISIONED' }, provisioned, 7],
  ]) {
    for (const format of [state, plan]) {
      const template = format({ aws_dynamodb_table: values, ...(index && { aws_dynamodb_global_secondary_index: index }) });
      const { Table } = await (await database(t, { template })).describeTable({ TableName: 'Main' });
      assert.deepEqual(
        Table.GlobalSecondaryIndexes.map((one) => [
          one.KeySchema[0].AttributeName,
          one.Projection.NonKeyAttributes,
          one.ProvisionedThroughput.ReadCapacityUnits,
        ]),
        [['age', ['x'], reads]],
      );
    }
  }
});
