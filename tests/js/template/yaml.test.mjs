// YAML as people write it, mistakes in tables, and the limits on templates.

// biome-ignore-all lint/suspicious/noTemplateCurlyInString: templates have placeholders of their own.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { parseYaml } from '../../../target/js/base/formats/yaml.js';
import { generator } from '../support/random.mjs';
import { database, KEYED, namesOf, project, recordWarnings } from './support.mjs';

const template = (properties, head = '') =>
  `${head}\nResources:\n  T: { Type: AWS::DynamoDB::Table, Properties: { ${KEYED}, ${properties} } }\n`;
const lines = (count, line) => Array.from({ length: count }, (_, at) => `${line(at + 1, at)}\n`).join('');

test('the last of duplicate keys counts, and explicit tags are accepted', () => {
  assert.deepEqual(parseYaml('a: { b: 1, b: !!int 2 }\nc: !Sub { d: 1, d: 2 }\ne: 1\ne: ~'), [
    { a: { b: '2' }, c: { 'Fn::Sub': { d: '2' } }, e: null },
  ]);
});

test('continuation lines need no indentation', () => {
  const text = `
a:
  list: [
    x, # it's ]
  "y]", it's
  ]
  script: |
    if: [ "
      a
  plain: one
    "two
  "quoted key": !Join [ '', [
a
]]
  items:
  - text: "one
  two"
  - {
    k: 'v''
w'
  }
  next:
    [
  z ]
`;
  const a = {
    list: ['x', 'y]', "it's"],
    script: 'if: [ "\n  a\n',
    plain: 'one "two',
    'quoted key': { 'Fn::Join': ['', ['a']] },
    items: [{ text: 'one two' }, { k: "v' w" }],
    next: ['z'],
  };
  assert.deepEqual(parseYaml(text), [{ a }]);
  assert.deepEqual(parseYaml(text.replaceAll('\n', '\r\n')), [{ a }]);
  const { below } = generator(1);
  for (let run = 0; run < 300; run += 1) {
    const at = below(text.length);
    try {
      parseYaml(text.slice(0, at) + text.slice(at + 1 + below(4)));
    } catch (error) {
      assert.match(String(error), /^FileError: line \d+: invalid JSON or YAML/);
    }
  }
});

test('nor do they in a list entry that starts below its marker, or after tabs', () => {
  for (const marker of ['-', '- ', '-\t', '- # comment', '-\t# comment', '- &anchor', '-\n']) {
    for (const key of ['Action:', 'Action\t:', 'Action:\t']) {
      const text = `Statement:\n  ${marker}\n    ${key} [\n      "a"\n    ]\n  - -\n      b: "c\n      d"\n  -\n    [\n  e ]\n`;
      for (const newline of ['\n', '\r\n', '\r'])
        assert.deepEqual(
          parseYaml(text.replaceAll('\n', newline)),
          [{ Statement: [{ Action: ['a'] }, [{ b: 'c d' }], ['e']] }],
          text,
        );
    }
  }
});

test('empty values, dynamic references in Fn::Sub, and the key schema of 2011 work', async (t) => {
  const db = await database(t);
  const text = `
Parameters:
  Suffix:
    Default:
Resources:
  T:
    Type: AWS::DynamoDB::Table
    Condition:
    Properties:
      TableName: !Sub "{{resolve:ssm:/\${AWS::Region}}}\${Suffix}"
      KeySchema:
        HashKeyElement: { AttributeName: id, AttributeType: N }
      ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 }
      Tags:
        - Key: empty
          Value:
`;
  await db.createFrom(text, { parameters: { 'ssm:/us-east-1': 'old' } });
  const { Table } = await db.describeTable({ TableName: 'old' });
  assert.deepEqual(Table.AttributeDefinitions, [{ AttributeName: 'id', AttributeType: 'N' }]);
  assert.deepEqual((await db.listTagsOfResource({ ResourceArn: Table.TableArn })).Tags, [{ Key: 'empty', Value: '' }]);
});

test('ignored fields are named', async (t) => {
  const db = await database(t);
  const warnings = recordWarnings(t);
  const properties = `TableName: orders, TimeToLiveSpecifications: {}, ImportSourceSpecification: {}, SSESpecification: {},
      PointInTimeRecoverySpecification: !If [On, { Enabled: true }, {}]`;
  const others = `  U: { Type: AWS::DynamoDb::Table }\n  Simple: { Type: AWS::Serverless::SimpleTable, Tags: {} }`;
  const created = await db.createFrom(template(properties, 'Conditions: { On: !Equals [a, a] }') + others);
  assert.deepEqual(namesOf(created), ['orders', 'Simple']);
  const plain = `{ TableName: plain, ${KEYED}, StreamSpecification: { StreamEnabled: false, ViewType: a } }`;
  await assert.rejects(db.createFrom(plain), { name: 'TypeError', message: /field StreamSpecification\.ViewType/ });
  assert.deepEqual(warnings(), [
    'T has the field Properties.TimeToLiveSpecifications, which is ignored',
    'T has the field Properties.ImportSourceSpecification, which is ignored',
    'T has the field Properties.PointInTimeRecoverySpecification.Enabled, which is ignored',
    'U has the unknown type AWS::DynamoDb::Table, and is ignored',
    'Simple has the field Tags, which is ignored',
  ]);
});

describe('limits', () => {
  const tooLarge = /template\.yaml expands to more than the limit of 1,000,000 values/;
  const aliases = (levels) => `l0: &l0 x\n${lines(levels, (n, before) => `l${n}: &l${n} [${Array(10).fill(`*l${before}`)}]`)}`;
  const conditions = `Conditions:\n  c0: true\n${lines(40, (n, before) => `  c${n}: !And [!Condition c${before}, !Condition c${before}]`)}`;
  const loop = (inner, at) => `{ "Fn::ForEach::L${at}": [V${at}, [a, b, c, d, e, f, g, h], ${inner}] }`;
  const stack = (n) => `  S${n}: { Type: AWS::CloudFormation::Stack, Properties: { TemplateURL: template.yaml } }`;
  for (const [name, text, message] of [
    ['aliases', template('Tags: *l9', aliases(9)), /template\.yaml: line 7: aliases expand to more than the limit of 4 MB/],
    ['aliases of a long string', `a: &a ${'x'.repeat(1e5)}\nb: [${Array(100).fill('*a')}]`, /line 2: aliases expand/],
    ['a circular alias', 'a: &a [b, *a]', /line 1: the alias \*a is circular/],
    ['nested YAML', `a: ${'['.repeat(10_000)}`, /line 1: .*maxDepth \(100\)/],
    [
      'nested JSON',
      `{"Resources": ${'['.repeat(10_000)}${']'.repeat(10_000)}}`,
      /template\.yaml has a value .* more than 200 levels/,
    ],
    ['long YAML', 'a: b\n'.repeat(1e6), /exceeds the limit of 4 MB for YAML/],
    ['unclosed comments', `{${'/* '.repeat(2e5)}`, /invalid JSON or YAML/],
    ['conditions', template('TableName: !If [c40, a, b]', conditions), tooLarge],
    ['Fn::Sub', template(`TableName: ${'!Sub ["${a}${a}${a}", { a: '.repeat(25)}x${' }]'.repeat(25)}`), tooLarge],
    ['Fn::Join', template(`TableName: !Join [${'x'.repeat(1e5)}, !Split ["", ${'y'.repeat(1e5)}]]`), tooLarge],
    ['Fn::ForEach', `Resources: ${Array.from({ length: 12 }).reduce((inner, _, at) => loop(inner, at), '{}')}`, tooLarge],
    ['nested stacks', `Resources:\n${lines(10, stack)}`, /nested more than 10 levels deep/],
  ]) {
    test(name, async (t) => {
      await assert.rejects((await database(t)).createFrom(await project(t, { 'template.yaml': text })), message);
    });
  }

  test('objects that are circular or share their parts', async (t) => {
    const db = await database(t);
    const circular = { Resources: {} };
    circular.Resources.self = circular;
    await assert.rejects(db.createFrom(circular), /The template has a value that is circular/);
    const Tags = Array.from({ length: 40 }).reduce((inner) => Array(10).fill(inner), []);
    await assert.rejects(db.createFrom({ KeySchema: [], Tags }), /The template expands to more than the limit/);
  });

  test('a template can share settings between many tables', async (t) => {
    const tables = lines(200, (n) => `  Table${n}: { Type: AWS::DynamoDB::Table, Properties: { <<: *shared } }`);
    const created = await (await database(t)).createFrom(`Metadata: &shared { ${KEYED} }\nResources:\n${tables}`);
    assert.equal(created.length, 200);
  });
});
