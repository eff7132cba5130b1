// `createFrom` and `snowglobe serve --template`: tables from what describes them.

// biome-ignore-all lint/suspicious/noTemplateCurlyInString: templates have placeholders of their own.

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Snowglobe } from 'snowglobe';
import { startServer } from '../../support/server.mjs';

/** What `cdk synth` writes for two stacks, a stack within a stack, and a stage. */
const assembly = fileURLToPath(new URL('../fixtures/cdk.out', import.meta.url));

let folder;
before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'snowglobe-template-'));
});
after(() => rm(folder, { recursive: true }));

async function region(t, options = {}) {
  const db = await Snowglobe.open({ storage: 'memory', region: 'us-east-1', ...options });
  t.after(() => db.close());
  return db;
}

const described = async (db, TableName) => (await db.describeTable({ TableName })).Table;
const keys = ({ KeySchema }) => KeySchema.map(({ AttributeName }) => AttributeName);

/** How far back a table can be restored; 0 if it cannot. */
async function recoveryDays(db, TableName) {
  const { ContinuousBackupsDescription } = await db.describeContinuousBackups({ TableName });
  const { PointInTimeRecoveryStatus, RecoveryPeriodInDays } = ContinuousBackupsDescription.PointInTimeRecoveryDescription;
  return PointInTimeRecoveryStatus === 'ENABLED' ? RecoveryPeriodInDays : 0;
}

const table = (properties, type = 'AWS::DynamoDB::Table') => ({
  Type: type,
  Properties: {
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    ...properties,
  },
});

describe('CloudFormation', () => {
  const shop = `
AWSTemplateFormatVersion: 2010-09-09
Parameters:
  Stage: { Type: String }
  Owner: { Type: String }
  Units: { Type: Number, Default: 5 }
  Teams: { Type: CommaDelimitedList, Default: "red, blue" }
Mappings:
  Capacity:
    prod: { write: 20 }
    dev: { write: 1 }
Conditions:
  IsProd: !Equals [!Ref Stage, prod]
  IsSmall: !Not [!Condition IsProd]
Resources:
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Sub
        - "\${Stage}-\${Name}-\${AWS::Region}"
        - { Name: !Select [1, !Split ["/", "shop/orders"]] }
      BillingMode: !If [IsProd, PROVISIONED, PAY_PER_REQUEST]
      ProvisionedThroughput: !If
        - IsProd
        - { ReadCapacityUnits: !Ref Units, WriteCapacityUnits: !FindInMap [Capacity, !Ref Stage, write] }
        - !Ref AWS::NoValue
      AttributeDefinitions:
        - { AttributeName: customer, AttributeType: S }
        - { AttributeName: at, AttributeType: N }
      KeySchema:
        - { AttributeName: customer, KeyType: HASH }
        - { AttributeName: at, KeyType: RANGE }
      StreamSpecification: { StreamViewType: NEW_IMAGE }
      TimeToLiveSpecification: { AttributeName: expires, Enabled: true }
      SSESpecification: { SSEEnabled: true, KMSMasterKeyId: !GetAtt Key.Arn }
      Tags:
        - { Key: owner, Value: !Join ["+", [!Ref Owner, !Select [1, !Ref Teams]]] }
        - { Key: zip, Value: 01234 }
  Key: { Type: AWS::KMS::Key }
  Drafts:
    Type: AWS::Serverless::SimpleTable
    Condition: IsSmall
  Archive:
    Type: AWS::Serverless::SimpleTable
    Condition: IsProd
    Properties:
      PrimaryKey: { Name: year, Type: Number }
      ProvisionedThroughput: { ReadCapacityUnits: 2, WriteCapacityUnits: 3 }
`;

  test('asks for all that a template leaves open, by name', async (t) => {
    const db = await region(t);
    await assert.rejects(db.createFrom(shop), /has unresolved values: Stage, Owner\. .*--parameter 'Stage=VALUE'/);
    await assert.rejects(db.createFrom(shop, { parameters: { stage: 'dev' } }), /no parameter stage; it has Stage, Owner/);
    assert.deepEqual((await db.listTables()).TableNames, []);
  });

  test('refuses what the template does not allow for a parameter', async (t) => {
    const db = await region(t);
    const template = {
      Parameters: { Stage: { Type: 'String', AllowedValues: ['dev', 'prod'] } },
      Resources: {
        Films: {
          Type: 'AWS::DynamoDB::Table',
          Properties: {
            TableName: { 'Fn::Sub': 'films-${Stage}' },
            BillingMode: 'PAY_PER_REQUEST',
            AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
            KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
          },
        },
      },
    };
    await assert.rejects(
      db.createFrom(template, { parameters: { Stage: 'prd' } }),
      /does not allow 'prd' for its parameter Stage; use one of dev, prod/,
    );
    const [{ TableName }] = await db.createFrom(template, { parameters: { Stage: 'prod' } });
    assert.equal(TableName, 'films-prod');
  });

  test('short forms, conditions and mappings decide what a table is', async (t) => {
    const db = await region(t);
    const created = await db.createFrom(shop, { parameters: { Stage: 'prod', Owner: 'ann' } });
    assert.deepEqual(created, [
      { TableName: 'prod-orders-us-east-1', state: 'created', differences: [] },
      { TableName: 'Archive', state: 'created', differences: [] },
    ]);
    const orders = await described(db, 'prod-orders-us-east-1');
    assert.deepEqual(keys(orders), ['customer', 'at']);
    const { ReadCapacityUnits, WriteCapacityUnits } = orders.ProvisionedThroughput;
    assert.deepEqual([ReadCapacityUnits, WriteCapacityUnits], [5, 20]);
    assert.deepEqual(orders.StreamSpecification, { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' });
    const { Tags } = await db.listTagsOfResource({ ResourceArn: orders.TableArn });
    assert.deepEqual(Object.fromEntries(Tags.map(({ Key, Value }) => [Key, Value])), { owner: 'ann+blue', zip: '01234' });
    const { TimeToLiveDescription } = await db.describeTimeToLive({ TableName: orders.TableName });
    assert.equal(TimeToLiveDescription.AttributeName, 'expires');
    const archive = await described(db, 'Archive');
    assert.deepEqual(archive.AttributeDefinitions, [{ AttributeName: 'year', AttributeType: 'N' }]);
    assert.equal(archive.ProvisionedThroughput.WriteCapacityUnits, 3);
  });

  test('point-in-time recovery is on where a template asks for it', async (t) => {
    const db = await region(t);
    const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays: 7 };
    const off = { PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: false } };
    const Replicas = [{ Region: 'us-east-1', PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } }];
    const Resources = {
      Week: table({ PointInTimeRecoverySpecification }),
      Global: table({ Replicas }, 'AWS::DynamoDB::GlobalTable'),
      Off: table(off),
      Silent: table({}),
    };
    await db.createFrom({ Resources });
    assert.deepEqual(await Promise.all(Object.keys(Resources).map((name) => recoveryDays(db, name))), [7, 35, 0, 0]);
    assert.deepEqual(
      (await db.createFrom({ Resources })).map(({ state }) => state),
      ['same', 'same', 'same', 'same'],
    );
    const changed = { Resources: { Silent: table({ PointInTimeRecoverySpecification }) } };
    assert.deepEqual(await db.createFrom(changed), [
      {
        TableName: 'Silent',
        state: 'different',
        differences: ['point-in-time recovery: none; in the template: 7 days'],
      },
    ]);
  });

  test('the folder that cdk synth writes: stacks that import from each other, stages, stacks within stacks', async (t) => {
    const db = await region(t);
    const created = await db.createFrom(assembly);
    const names = ['TD925BC7E', 'OrdersA9B65338', 'Shop-global', 'OnDemand6491B0D0', 'Shop-global-copy', 'dev-in'];
    assert.deepEqual(
      created.map(({ TableName }) => TableName),
      names,
    );
    const global = await described(db, 'Shop-global');
    assert.deepEqual(
      [global.ProvisionedThroughput, global.GlobalSecondaryIndexes[0].ProvisionedThroughput].map(
        ({ ReadCapacityUnits, WriteCapacityUnits }) => [ReadCapacityUnits, WriteCapacityUnits],
      ),
      [
        [10, 2],
        [10, 2],
      ],
    );
    assert.equal((await described(db, 'OnDemand6491B0D0')).DeletionProtectionEnabled, true);
    assert.deepEqual(
      (await db.createFrom(pathToFileURL(assembly))).map(({ state, differences }) => [state, differences]),
      names.map(() => ['same', []]),
    );
  });

  test('one stack asks for what another one exports, and for names that only AWS makes', async (t) => {
    const db = await region(t);
    const other = join(assembly, 'Other.template.json');
    await assert.rejects(db.createFrom(other), /has unresolved values: Shop:ExportsOutputRefGlobal7C59AC82B37E017B\./);
    const parameters = { 'Shop:ExportsOutputRefGlobal7C59AC82B37E017B': 'Films', Copy1ED8A51E: 'Kept' };
    assert.equal((await db.createFrom(other, { parameters }))[0].TableName, 'Kept');
    const named = { Resources: { T: table({ TableName: { 'Fn::Sub': '${AWS::StackName}-${Queue.QueueName}' } }) } };
    await assert.rejects(db.createFrom(named), /: AWS::StackName, Queue\.QueueName\./);
  });

  test('Fn::ForEach makes a table of each member', async (t) => {
    const db = await region(t);
    const created = await db.createFrom({
      Transform: 'AWS::LanguageExtensions',
      Resources: {
        'Fn::ForEach::Tables': [
          'Name',
          ['Red', 'Blue'],
          { 'Table${Name}': table({ TableName: { 'Fn::Sub': 'all-${Name}' } }) },
        ],
      },
    });
    assert.deepEqual(
      created.map(({ TableName }) => TableName),
      ['all-Red', 'all-Blue'],
    );
  });
});

describe('Terraform', () => {
  const values = {
    name: 'Scores',
    billing_mode: 'PROVISIONED',
    read_capacity: 20,
    write_capacity: 10,
    hash_key: 'user',
    range_key: 'game',
    attribute: [
      { name: 'user', type: 'S' },
      { name: 'game', type: 'S' },
      { name: 'top', type: 'N' },
    ],
    global_secondary_index: [
      {
        name: 'byGame',
        hash_key: 'game',
        range_key: 'top',
        read_capacity: 5,
        write_capacity: 6,
        projection_type: 'INCLUDE',
        non_key_attributes: ['user'],
      },
    ],
    local_secondary_index: [{ name: 'byTop', range_key: 'top', projection_type: 'KEYS_ONLY', non_key_attributes: [] }],
    on_demand_throughput: [],
    stream_enabled: false,
    stream_view_type: '',
    tags: null,
    tags_all: { team: 'a' },
    ttl: [{ attribute_name: 'gone', enabled: true }],
    point_in_time_recovery: [{ enabled: true, recovery_period_in_days: 7 }],
    deletion_protection_enabled: null,
  };
  const resource = { address: 'module.a.aws_dynamodb_table.scores', mode: 'managed', type: 'aws_dynamodb_table', values };
  const inModule = (found) => ({
    root_module: { resources: [], child_modules: [{ address: 'module.a', resources: [found] }] },
  });

  const sources = {
    'a plan': { format_version: '1.2', planned_values: inModule(resource), resource_changes: [] },
    'a state': { format_version: '1.0', terraform_version: '1.9.0', values: inModule(resource) },
    'a state file': {
      version: 4,
      terraform_version: '1.9.0',
      resources: [{ mode: 'managed', type: 'aws_dynamodb_table', name: 'scores', instances: [{ attributes: values }] }],
    },
  };
  for (const [name, source] of Object.entries(sources)) {
    test(`${name} has tables`, async (t) => {
      const db = await region(t);
      assert.deepEqual(await db.createFrom(source), [{ TableName: 'Scores', state: 'created', differences: [] }]);
      const scores = await described(db, 'Scores');
      assert.deepEqual(keys(scores), ['user', 'game']);
      assert.deepEqual(keys(scores.LocalSecondaryIndexes[0]), ['user', 'top']);
      const [byGame] = scores.GlobalSecondaryIndexes;
      assert.deepEqual(byGame.Projection, { ProjectionType: 'INCLUDE', NonKeyAttributes: ['user'] });
      assert.equal(byGame.ProvisionedThroughput.WriteCapacityUnits, 6);
      assert.equal(scores.ProvisionedThroughput.ReadCapacityUnits, 20);
      assert.equal((await db.describeTimeToLive({ TableName: 'Scores' })).TimeToLiveDescription.AttributeName, 'gone');
      assert.equal(await recoveryDays(db, 'Scores'), 7);
    });
  }

  test('a name that is known only after the plan is asked for', async (t) => {
    const db = await region(t);
    const { name: _, ...unnamed } = values;
    const plan = { format_version: '1.2', planned_values: inModule({ ...resource, values: unnamed }) };
    await assert.rejects(db.createFrom(plan), /unresolved values: module\.a\.aws_dynamodb_table\.scores\.name\./);
    const parameters = { 'module.a.aws_dynamodb_table.scores.name': 'Chosen' };
    assert.equal((await db.createFrom(plan, { parameters }))[0].TableName, 'Chosen');
  });
});

describe('saved answers and requests', () => {
  const request = {
    TableName: 'Movie',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [
      { AttributeName: 'year', AttributeType: 'N' },
      { AttributeName: 'title', AttributeType: 'S' },
    ],
    KeySchema: [{ AttributeName: 'year', KeyType: 'HASH' }],
    GlobalSecondaryIndexes: [
      {
        IndexName: 'byTitle',
        KeySchema: [{ AttributeName: 'title', KeyType: 'HASH' }],
        Projection: { ProjectionType: 'KEYS_ONLY' },
      },
    ],
  };

  test('answers of DescribeTable make the same tables', async (t) => {
    const [first, second] = [await region(t), await region(t)];
    await first.createFrom(request);
    await first.createFrom(assembly);
    const { TableNames } = await first.listTables();
    const answers = await Promise.all(TableNames.map((TableName) => first.describeTable({ TableName })));
    // One file with all answers one after another, as a loop in a shell writes it.
    const text = answers.map((answer) => JSON.stringify(answer, null, 4)).join('\n');
    assert.equal((await second.createFrom(text)).length, TableNames.length);
    const facts = ({ Table }) => {
      const { TableId, CreationDateTime, LatestStreamArn, LatestStreamLabel, BillingModeSummary, ...rest } = Table;
      return { ...rest, mode: BillingModeSummary?.BillingMode };
    };
    for (const answer of answers) {
      assert.deepEqual(facts(await second.describeTable({ TableName: answer.Table.TableName })), facts(answer));
    }
    const again = await second.createFrom({ Tables: answers.map(({ Table }) => Table) });
    assert.deepEqual([...new Set(again.map(({ state }) => state))], ['same']);
  });

  test('a file that PowerShell has written in UTF-16', async (t) => {
    const db = await region(t);
    const file = join(folder, 'utf-16.json');
    await writeFile(file, Buffer.from(`\ufeff${JSON.stringify([request]).replaceAll(',', ',\r\n')}`, 'utf16le'));
    assert.equal((await db.createFrom(file))[0].TableName, 'Movie');
  });

  test('tables that are there are left as they are, with what differs', async (t) => {
    const db = await region(t);
    await db.createFrom(request);
    const [index] = request.GlobalSecondaryIndexes;
    const other = { ...request, GlobalSecondaryIndexes: [{ ...index, Projection: { ProjectionType: 'ALL' } }] };
    assert.deepEqual(await db.createFrom(other), [
      {
        TableName: 'Movie',
        state: 'different',
        differences: ['index byTitle: title (S), KEYS_ONLY; in the template: title (S), ALL'],
      },
    ]);
  });

  test('a table that is CREATING for a while gets its time to live, also where time stands still', async (t) => {
    for (const clock of ['real', 'virtual']) {
      const db = await region(t, { clock, cluster: { transientStates: true } });
      await db.createFrom({ Resources: { Tmp: table({ TimeToLiveSpecification: { AttributeName: 'x', Enabled: true } }) } });
      assert.equal((await db.describeTimeToLive({ TableName: 'Tmp' })).TimeToLiveDescription.AttributeName, 'x');
    }
  });
});

test('a stack whose template is not there is told of, and the other tables are made', async (t) => {
  const db = await region(t);
  const { mock } = t.mock.method(console, 'warn', () => {});
  const Resources = {
    Shop: table({ TableName: 'Shop' }),
    Inner: { Type: 'AWS::CloudFormation::Stack', Properties: { TemplateURL: { 'Fn::Sub': 'https://s3.example/inner.json' } } },
    Code: { Type: 'AWS::Serverless::Function', Metadata: { 'aws:asset:path': 'asset.code' } },
  };
  const made = await db.createFrom({ Resources });
  assert.deepEqual(
    made.map(({ TableName }) => TableName),
    ['Shop'],
  );
  assert.deepEqual(
    mock.calls.map(({ arguments: [text] }) => text),
    ['snowglobe: skipping the nested stack Inner and its tables: its template is not a local file'],
  );
});

describe('a template that was edited or copied reads like the clean one', () => {
  const json = `{"Resources": {"Orders": {"Type": "AWS::DynamoDB::Table", "Properties": {
    "BillingMode": "PAY_PER_REQUEST",
    "DeletionProtectionEnabled": true,
    "AttributeDefinitions": [{"AttributeName": "a // b", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "a // b", "KeyType": "HASH"}]
  }}}}`;
  const yaml = `Resources:
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      BillingMode: PAY_PER_REQUEST
      DeletionProtectionEnabled: true
      AttributeDefinitions: [{AttributeName: a // b, AttributeType: S}]
      KeySchema:
        - AttributeName: a // b
          KeyType: HASH`;
  const commented = json.replace('REQUEST",', 'REQUEST", // it\'s "cheap"');
  for (const [how, text] of Object.entries({
    'JSON with a comment before a property': commented,
    'JSON below a block comment': `/* Orders\n */\n${json}`,
    'JSON with a comment and a trailing comma': commented.replace('"HASH"}]', '"HASH"}],'),
    'JSON with a null table name': json.replace('"BillingMode"', '"TableName": null, "BillingMode"'),
    'JSON in a code fence': `\`\`\`json\n${json}\n\`\`\`\n`,
    'YAML in a code fence': `\`\`\`yaml\r\n${yaml}\r\n\`\`\`\r\n`,
    'YAML with one line indented by no-break spaces': yaml.replace('      Deletion', `${'\u00a0'.repeat(6)}Deletion`),
    'YAML with no-break spaces after keys and dashes': yaml.replace('Type: AWS', 'Type:\u00a0AWS').replace('- ', '-\u00a0'),
  })) {
    test(how, async (t) => {
      const db = await region(t);
      await db.createFrom(text);
      const table = await described(db, 'Orders');
      assert.deepEqual([keys(table), table.DeletionProtectionEnabled], [['a // b'], true]);
    });
  }
});

test('what is no template is refused with the place and the cause', async (t) => {
  const db = await region(t);
  const files = {
    'broken.yaml': ['Resources:\n  A:\n   Type: [x\nB: 1\n', /broken\.yaml: line 4: invalid JSON or YAML: /],
    'broken.json': ['{\n "Resources": {\n  "A": 1,,\n }\n}', /broken\.json: line 3: invalid JSON or YAML: /],
    'other.json': ['{"name": "shop", "version": "1"}', /this has name, version$/],
    'empty.yaml': ['', /empty\.yaml: it contains no tables/],
    'none.yaml': ['Resources:\n  Q: { Type: AWS::SQS::Queue }\n', /^Error: The template contains no DynamoDB tables$/],
    'nested.yaml': [
      'Resources:\n  N: { Type: AWS::CloudFormation::Stack, Properties: { TemplateURL: nested.yaml } }\n',
      /nested\.yaml is nested more than 10 levels deep\. Does it include itself\?/,
    ],
    'circle.yaml': [
      'Resources:\n  A: { Type: AWS::DynamoDB::Table, Properties: { TableName: { Ref: A } } }\n',
      /a value that is circular/,
    ],
    'units.json': [
      '{"TableName": "Shop", "KeySchema": [], "GlobalSecondaryIndexes": [{"ProvisionedThroughput": {"ReadCapacityUnits": "1,000"}}]}',
      /The table Shop cannot be created: ReadCapacityUnits must be an integer, not '1,000'$/,
    ],
    'main.tf': ['resource "aws_dynamodb_table" "a" {}\n', /main\.tf is source code, .* the output of terraform show -json/],
    'app.ts': ['const app = new App()\n', /app\.ts is source code, .* Use the cdk\.out directory that cdk synth writes$/],
    tfplan: [Buffer.from('PK\x03\x04'), /terraform show -json .*tfplan$/],
  };
  for (const [name, [content, message]] of Object.entries(files)) {
    await writeFile(join(folder, name), content);
    await assert.rejects(db.createFrom(join(folder, name)), (error) => message.test(String(error)) || assert.fail(error));
  }
  await assert.rejects(db.createFrom(join(folder, 'missing.yaml')), /^Error: Template not found: .*missing\.yaml$/);
  await assert.rejects(db.createFrom(folder), /has no manifest\.json: a template directory must be a cdk\.out directory/);
  await assert.rejects(db.createFrom(5), /^TypeError: A template must be an object, a JSON or YAML string, or the path/);
  await assert.rejects(db.createFrom({}, { params: {} }), /^TypeError: Unknown option 'params'; use one of parameters$/);
});

test('snowglobe serve --template creates what is missing, and says what differs', async () => {
  const data = join(folder, 'data');
  const file = join(folder, 'served.yaml');
  const template = (type, more = '') => `
Parameters: { Stage: { Type: String } }
Resources:
  T:
    Type: AWS::Serverless::SimpleTable
    Properties: { TableName: !Sub "\${Stage}-t", PrimaryKey: { Name: id, Type: ${type} }${more} }
`;
  await writeFile(file, template('String'));
  const options = ['--data', data, '--template', file, '--parameter', 'Stage=dev'];
  const first = await startServer(...options);
  const client = new DynamoDB({
    endpoint: first.endpoint,
    region: 'local-1',
    credentials: { accessKeyId: 'cli', secretAccessKey: 'cli' },
  });
  assert.deepEqual((await client.listTables()).TableNames, ['dev-t']);
  await first.stop();
  assert.deepEqual(first.said()[0], 'created dev-t');
  await writeFile(file, template('Number'));
  await assert.rejects(startServer(...options), /primary key differs .*dev-t, key: id \(S\); in the template: id \(N\)/);
  await writeFile(file, template('String', ', ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 }'));
  const second = await startServer(...options);
  await second.stop();
  assert.match(
    second.complaints(),
    /the table dev-t already exists and differs from the template:\n {2}capacity: on demand; in the template: 1 read/,
  );
  await assert.rejects(
    startServer('--template', file),
    /ended with 1 before it listened:\nsnowglobe: .*has unresolved values: Stage/,
  );
  await assert.rejects(
    startServer('--parameter', 'a=b'),
    /ended with 2 before it listened:\nsnowglobe: --parameter requires --template/,
  );
});

test('createFrom() enables a TTL on a clock function', async (t) => {
  const db = await region(t, { clock: () => Date.UTC(2031, 0, 1) });
  const table = { TableName: 'Sessions' };
  await db.createFrom({
    ...table,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    TimeToLiveSpecification: { AttributeName: 'expires', Enabled: true },
  });
  assert.equal((await db.describeTimeToLive(table)).TimeToLiveDescription.AttributeName, 'expires');
});
