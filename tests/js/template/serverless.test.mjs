// Tables from the Serverless Framework's serverless.yml.

// biome-ignore-all lint/suspicious/noTemplateCurlyInString: templates have placeholders of their own.

import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { describe, test } from 'node:test';
import { parseVariables } from '../../../target/js/database/template/variable-syntax.js';
import { generator } from '../support/random.mjs';
import { database, KEYED, namesOf, project, recordWarnings } from './support.mjs';

const table = (name, more = '') => `{ Type: AWS::DynamoDB::Table, Properties: { TableName: ${name}, ${KEYED}, ${more} } }`;
/** A service with one table of this name. */
const service = (name, head = '') =>
  `${head.startsWith('service') ? '' : 'service: shop\n'}${head}\nresources:\n  Resources:\n    Orders: ${table(name.startsWith('!') ? name : JSON.stringify(name))}\n`;

process.env.SNOWGLOBE_TEST_TABLE = 'from-env';

describe('variables', () => {
  const files = {
    'config.dev.json': '{ "tables": { "orders": "json-${self:service}" } }',
    'config/all.yml': 'prod: { name: live }\ndev: { name: "${self:custom.base}-x" }\nbase: test',
    'name.txt': 'plain',
    '.env': '# names\nexport A="one # a"\nB = two # b\nC=shadowed\nSNOWGLOBE_TEST_TABLE=shadowed\n',
    '.env.dev': 'C=three\r\n',
  };
  const stages = 'stages: { default: { params: { a: "d-${sls:stage}", b: bee } }, prod: { params: { a: live } } }';
  for (const [name, head, parameters, expected] of [
    ['${self:custom.table}', 'custom: { table: orders }', {}, 'orders'],
    ['${self:service}-${self:provider.stage}-${self:provider.region}', '', {}, 'shop-dev-us-east-1'],
    ['${self:service}.${self:service.name}', 'service: { name: old }', {}, 'old.old'],
    [
      '${sls:stage}-${aws:region}-${aws:accountId}',
      'provider: { stage: qa, region: eu-west-1 }',
      {},
      'qa-eu-west-1-000000000000',
    ],
    ['${sls:stage}-${opt:stage}-${self:provider.stage}', 'provider: { stage: qa }', { stage: 'prod' }, 'prod-prod-qa'],
    ['t-${sls:stage}', 'provider:\n  stage: ${opt:stage, self:custom.stage}\ncustom: { stage: qa }', {}, 't-qa'],
    ['t-${ opt:stage , "x" }', '', { 'opt:stage': 'prod' }, 't-prod'],
    ["${opt:a, env:SNOWGLOBE_UNSET, 'a-${self:service}'}", '', {}, 'a-shop'],
    ['${opt:a, ${self:service}}${opt:b, 12}', '', {}, 'shop12'],
    ["t-${self:custom.null, 'a'}${self:custom.empty, 'b'}", "custom:\n  'null':\n  empty: ''", {}, 't-a'],
    ['${self:custom.names.${sls:stage}.1}', 'custom: { names: { dev: [first, second] } }', {}, 'second'],
    ["${self:custom.constructor, self:custom.__proto__, 'own'}", 'custom: {}', {}, 'own'],
    ['${env:SNOWGLOBE_TEST_TABLE}', '', {}, 'from-env'],
    ['${env:SNOWGLOBE_TEST_TABLE}', '', { SNOWGLOBE_TEST_TABLE: 'given' }, 'given'],
    ['${env:B}-${env:C}', '', {}, 'two-three'],
    ['${param:a}-${param:b}', stages, {}, 'd-dev-bee'],
    ['${param:a}-${param:b}', stages, { stage: 'prod', b: 'given' }, 'live-given'],
    ['${param:a}', 'params: { dev: { a: old } }', {}, 'old'],
    ['${file(./config.${sls:stage}.json):tables.orders}', '', {}, 'json-shop'],
    ['${self:custom.${sls:stage}.name}', 'custom: ${file(config/all.yml)}', {}, 'test-x'],
    ["${file('name.txt')}-${file(absent.yml):a, 'default'}", '', {}, 'plain-default'],
    ["${ssm:/shop/name, 'local'}", '', {}, 'local'],
    ['${cf:base-${sls:stage}.Name}', '', { 'cf:base-dev.Name': 'given' }, 'given'],
    ['!Sub "${AWS::StackName}-${self:service}-${AWS::Region}"', '', {}, 'shop-dev-shop-us-east-1'],
    ['t-#{AWS::AccountId}', '', {}, 't-000000000000'],
    ['${{self:service}}-${{opt:x, "y"}}', "provider: { variableSyntax: '\\${{([ ~:a-z]+?)}}' }", {}, 'shop-y'],
  ]) {
    test(`${name} is ${expected}`, async (t) => {
      const path = await project(t, { 'serverless.yml': service(name, head), ...files });
      assert.deepEqual(namesOf(await (await database(t)).createFrom(path, { parameters })), [expected]);
    });
  }

  test('random strings parse, or fail with a SyntaxError', () => {
    const { below, pick } = generator(1);
    const tokens = ['${', '${', '}', '}', 'self:', 'file(', ')', ':', ',', "'", '"', ' ', 'a', '\\', 'AWS::', '{'];
    for (let run = 0; run < 5_000; run += 1) {
      const text = Array.from({ length: below(12) }, () => pick(tokens)).join('');
      try {
        const parts = parseVariables(text, 1);
        if (!text.includes('${')) assert.equal(parts.join(''), text);
      } catch (error) {
        assert.ok(error instanceof SyntaxError && text.includes('${'), `${text}: ${error}`);
      }
    }
  });
});

test('resources can be a list of files and objects, which are merged and extended', async (t) => {
  const path = await project(t, {
    'serverless.yml': `
service: shop
provider:
  environment: { SECRET: "\${ssm:/secret}", BROKEN: "\${self:custom" }
custom:
  stream: { StreamViewType: NEW_IMAGE }
functions: \${file(functions.js)}
resources:
  - \${file(resources/tables.yml)}
  - Conditions:
      IsProd: !Equals ["\${sls:stage}", prod]
      Unused: !Equals ["\${env:SNOWGLOBE_UNSET}", a]
    Resources:
      Queue: { Type: AWS::SQS::Queue, Properties: { QueueName: "\${env:SNOWGLOBE_UNSET}" } }
      Orders: { Properties: { StreamSpecification: "\${self:custom.stream}" } }
      Users: \${file(resources/users.yml):Users}
      Audit: { Type: AWS::DynamoDB::Table, Condition: IsProd }
  - $ref: resources/more.json
  - extensions:
      Users: { Properties: { DeletionProtectionEnabled: "\${strToBool(1)}" } }
`,
    'resources/tables.yml': `Resources:\n  Orders: ${table('"${self:service}-orders"', 'SSESpecification: { KMSMasterKeyId: "${ssm:/key}" }')}`,
    'resources/users.yml': `Users: ${table('"${file(resources/more.json):Description}"')}`,
    'resources/more.json': '{ "Description": "users", "Resources": { "Simple": { "Type": "AWS::Serverless::SimpleTable" } } }',
  });
  const db = await database(t);
  assert.deepEqual(namesOf(await db.createFrom(dirname(path))), ['shop-orders', 'users', 'Simple']);
  assert.equal((await db.describeTable({ TableName: 'shop-orders' })).Table.StreamSpecification.StreamViewType, 'NEW_IMAGE');
  assert.equal((await db.describeTable({ TableName: 'users' })).Table.DeletionProtectionEnabled, true);
});

test('all unresolved values are listed, by names that resolve them', async (t) => {
  const db = await database(t);
  const text = service('${env:SNOWGLOBE_UNSET}-${self:custom.${opt:stage}}-${ssm:/a/b}', 'custom: { qa: x }');
  await assert.rejects(db.createFrom(text), /unresolved values: env:SNOWGLOBE_UNSET, opt:stage, ssm:\/a\/b\. Provide/);
  await assert.rejects(db.createFrom(text, { parameters: { stge: 'qa' } }), /has no parameter stge/);
  const parameters = { 'env:SNOWGLOBE_UNSET': 'a', 'opt:stage': 'qa', 'ssm:/a/b': 'b' };
  assert.deepEqual(namesOf(await db.createFrom(text, { parameters })), ['a-x-b']);
});

test('a value in a missing file can be supplied', async (t) => {
  const db = await database(t);
  const path = await project(t, { 'serverless.yml': service('${self:custom.table}', 'custom: ${file(private.yml)}') });
  await assert.rejects(db.createFrom(path), /unresolved values: self:custom\.table \(private\.yml does not exist\)/);
  assert.deepEqual(namesOf(await db.createFrom(path, { parameters: { 'self:custom.table': 'given' } })), ['given']);
});

test('code is never run, and only a template on disk reads files', async (t) => {
  const db = await database(t);
  const path = await project(t, {
    'serverless.yml': service("${file(./names.js):orders, 'default'}"),
    'names.js': 'globalThis.wasRun = true; module.exports.orders = "orders"',
    'name.txt': 'secret',
  });
  await assert.rejects(
    db.createFrom(path),
    /file\(\.\/names\.js\):orders \(\.\/names\.js is code, which Snowglobe does not run\)/,
  );
  assert.equal(globalThis.wasRun, undefined);
  await assert.rejects(
    db.createFrom(service(`\${file(${dirname(path)}/name.txt)}`)),
    /only read if the template is given as a path/,
  );
  assert.deepEqual(namesOf(await db.createFrom(path, { parameters: { 'file(./names.js):orders': 'given' } })), ['given']);
});

test('a missing file of resources is named', async (t) => {
  const db = await database(t);
  const warnings = recordWarnings(t);
  const text = 'service: shop\nresources:\n  - ${file(absent.yml)}\n';
  const partial = await project(t, { 'serverless.yml': `${text}  - Resources: { T: ${table('found')} }` });
  assert.deepEqual(namesOf(await db.createFrom(partial)), ['found']);
  assert.deepEqual(warnings(), ['skipping ${file(absent.yml)} and its tables: it cannot be resolved']);
  await assert.rejects(
    db.createFrom(await project(t, { 'serverless.yml': text })),
    /no DynamoDB tables \(absent\.yml does not exist\)/,
  );
});

test('invalid variables are rejected with their cause', async (t) => {
  const db = await database(t);
  const chain = (count, value) =>
    `custom:\n  v0: abc\n${Array.from({ length: count }, (_, at) => `  v${at + 1}: ${value(`"\${self:custom.v${at}}"`)}\n`).join('')}`;
  const doubled = (variable) => `"${variable.slice(1, -1).repeat(2)}"`;
  for (const [text, message] of [
    [service('${self:custom.a'), /invalid variable in \$\{self:custom\.a: expected \} at character 16/],
    [service('t-${self:custom}', 'custom: { a: b }'), /whose value is an object or a list/],
    [
      service('${self:custom.a}', 'custom: { a: "${self:custom.b}", b: "${self:custom.a}" }'),
      /circular variables: .*a\} -> .*b\} -> .*a\}$/,
    ],
    [service('${self:custom}', 'custom: { a: "${self:custom}" }'), /circular or nested more than 200 levels/],
    [service('${file(loop.yml):a}'), /circular variables/],
    ['service: a\nresources: ${file(list.yml)}', /circular or nested more than 200 levels/],
    [service('${file(broken.yml):a}'), /broken\.yml: line 2: invalid JSON or YAML/],
    [service('${self:'.repeat(10_000)), /nested more than 200 levels/],
    [service('${self:custom.v1000}', chain(1_000, String)), /nested more than 200 levels/],
    [service('${self:custom.v60}', chain(60, doubled)), /serverless\.yml expands to more than the limit/],
    [
      service(
        '${self:custom.v60}',
        chain(60, (variable) => `[${variable}, ${variable}]`),
      ),
      /expands to more than the limit/,
    ],
  ]) {
    const files = { 'loop.yml': 'a: ${file(./loop.yml):a}', 'list.yml': '- ${file(list.yml)}', 'broken.yml': 'a: b\n c: d' };
    await assert.rejects(db.createFrom(await project(t, { 'serverless.yml': text, ...files })), message);
  }
});
