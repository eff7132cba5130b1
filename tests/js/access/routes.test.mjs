// The access rules of every route of `snowglobe serve`: keys, policies, origins and host names.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { CloudWatch } from '@aws-sdk/client-cloudwatch';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Snowglobe } from '../../../target/js/entries/node.js';
import { Forks } from '../../../target/js/tools/cli/forks/forks.js';
import { serve } from '../../../target/js/tools/cli/listener/server.js';
import { Router } from '../../../target/js/tools/server/routes.js';
import { startServer } from '../../support/server.mjs';
import { runWarmCommand } from '../../support/warm-process.mjs';
import { ACCOUNT, BASIC, denying, fruit, KEY, operation, send, signed, withHeaders } from './support.mjs';

const START = Date.UTC(2020, 0, 1);
const ARN = `arn:aws:dynamodb:local-1:${ACCOUNT}:table/fruit`;
const TableName = 'fruit';
const FOREIGN = 'https://other.example';
const SCAN = operation('DynamoDB_20120810.Scan', { TableName });
const TARGET = {
  ServiceNamespace: 'dynamodb',
  ResourceId: 'table/fruit',
  ScalableDimension: 'dynamodb:table:ReadCapacityUnits',
};

const scaling = (name, input) => operation(`AnyScaleFrontendService.${name}`, input);
const livePath = (query) => `/_snowglobe/live?${new URLSearchParams({ query: JSON.stringify(query) })}`;
const call = (path, ...given) => ({ method: 'POST', path, body: JSON.stringify(given) });

/**
 * A request for each route. `open` says when it needs no key: `always`, `if not private`, or `never`. `service` is set if it is signed. `isOfTable`
 * is set if the response has a table's data or changes the table.
 */
const ROUTES = {
  DynamoDB: { ...SCAN, open: 'never', service: 'dynamodb', isOfTable: true },
  '/_snowglobe/cluster': { path: '/_snowglobe/cluster', open: 'if not private' },
  '/_snowglobe/cluster/*': { ...call('/_snowglobe/cluster/contributors', TableName), open: 'if not private', isOfTable: true },
  // Policies are the fork's own, and are tested below.
  '/db/*': { ...SCAN, path: '/db/a', open: 'never', service: 'dynamodb' },
  '/_snowglobe/db/*': { ...call('/_snowglobe/db/a/cluster/contributors', TableName), open: 'if not private' },
  '/_snowglobe/watch': { path: '/_snowglobe/watch', open: 'if not private' },
  // Its policy is tested below: the denial is an event.
  '/_snowglobe/live': { path: livePath({ TableName }), open: 'never' },
  '/_snowglobe/buckets': { path: '/_snowglobe/buckets', open: 'never' },
  '/_snowglobe/at/*': {
    ...SCAN,
    path: '/_snowglobe/at/2020-01-01T00:00:30Z',
    open: 'never',
    service: 'dynamodb',
    isOfTable: true,
  },
  // Its policy is tested in request-log.test.mjs: denied entries are omitted.
  '/_snowglobe/requests': { path: '/_snowglobe/requests', open: 'never' },
  '/_snowglobe/status': { path: '/_snowglobe/status', open: 'never' },
  '/metrics': { path: '/metrics', open: 'never' },
  '/_snowglobe/metrics/*': { ...call('/_snowglobe/metrics/snapshot'), open: 'if not private' },
  CloudWatch: { ...operation('GraniteServiceVersion20100801.ListMetrics', {}), open: 'if not private', service: 'monitoring' },
  'Application Auto Scaling': {
    ...scaling('RegisterScalableTarget', { ...TARGET, MinCapacity: 1, MaxCapacity: 9 }),
    open: 'never',
    service: 'application-autoscaling',
    isOfTable: true,
  },
  '/ready': { path: '/ready', open: 'always' },
  'Health check and console': { path: '/', open: 'always' },
  'Other requests': { ...SCAN, path: '/elsewhere', open: 'never', service: 'dynamodb', isOfTable: true },
};

/** Serves a database with every route and one item, a minute after `START`. */
async function served(t, more = {}, credentials = { KEY: KEY.secretAccessKey }) {
  const keys = credentials === null ? {} : { credentials };
  const db = await Snowglobe.open({ storage: 'memory', account: ACCOUNT, clock: { virtual: START }, history: 1, ...keys });
  const ProvisionedThroughput = { ReadCapacityUnits: 5, WriteCapacityUnits: 5 };
  await db.createTable({ ...fruit, BillingMode: 'PROVISIONED', ProvisionedThroughput });
  await db.putItem({ TableName, Item: { id: { S: 'fig' } } });
  db.cluster.advance(60_000);
  const { cluster, metrics } = db;
  const forks = new Forks({ origin: db, max: 2, endpointOf: (fork) => fork.httpEndpoint() });
  const options = {
    control: cluster,
    forks,
    watch: cluster,
    metrics,
    status: () => db.status(),
    scaled: () => db,
    live: db,
    past: db,
    ...keys,
    ...more,
  };
  const { url, stop } = await serve(db.httpEndpoint(), { port: 0, ...options });
  t.after(() => Promise.all([stop(), forks.close()]).then(() => db.close()));
  const withKey = async (route, key = KEY) => {
    if (route.service !== undefined) return send(url, await signed(url, route, route.service, key));
    const basic = Buffer.from(`${key.accessKeyId}:${key.secretAccessKey}`).toString('base64');
    return send(url, withHeaders(route, { authorization: `Basic ${basic}` }));
  };
  return { db, url, options, withKey };
}

/** The events of a live query. */
async function* live(url, query, headers = BASIC) {
  let text = '';
  const { body } = await fetch(url + livePath(query), { headers });
  for await (const chunk of body.pipeThrough(new TextDecoderStream())) {
    const events = (text + chunk).split('\n\n');
    text = events.pop();
    for (const event of events) if (event.includes('data: ')) yield JSON.parse(event.split('data: ')[1]);
  }
}

test('these tests have a request for every route', async (t) => {
  const { db, options } = await served(t);
  const { routes } = new Router(db.httpEndpoint(), options, true);
  assert.deepEqual(
    routes.map(({ name }) => name),
    Object.keys(ROUTES),
  );
  for (const [name, { method = 'GET', path, headers = {} }] of Object.entries(ROUTES)) {
    assert.equal(routes.find(({ matches }) => matches({ method, path, headers })).name, name);
  }
});

describe('access keys', () => {
  for (const isPrivate of [false, true]) {
    test(
      isPrivate ? 'by default, every route but the health check needs one' : 'with --no-private, some routes need none',
      async (t) => {
        const { url, withKey } = await served(t, isPrivate ? {} : { private: false });
        for (const [name, route] of Object.entries(ROUTES)) {
          const isOpen = route.open === 'always' || (route.open === 'if not private' && !isPrivate);
          for (const { status } of [await send(url, route), await withKey(route, { ...KEY, secretAccessKey: 'wrong' })]) {
            assert.ok((isOpen ? [200] : [400, 401]).includes(status), `${name}: ${status}`);
          }
          const { status, text } = await withKey(route);
          assert.equal(status, 200, `${name}: ${text}`);
        }
      },
    );
  }

  test("AWS's clients of CloudWatch sign with one, and other callers send it by HTTP Basic", async (t) => {
    const { url } = await served(t);
    const client = (credentials) => new CloudWatch({ endpoint: url, region: 'local-1', credentials, maxAttempts: 1 });
    assert.ok((await client({ ...KEY }).listMetrics({})).Metrics.length > 0);
    await assert.rejects(client({ ...KEY, secretAccessKey: 'wrong' }).listMetrics({}), { name: /InvalidSignature/ });
    for (const name of ['CloudWatch', 'Application Auto Scaling']) {
      assert.equal((await send(url, withHeaders(ROUTES[name], BASIC))).status, 200, name);
    }
  });

  test('checking one does not change the request ids of a seed', async (t) => {
    const idAfter = async (checks) => {
      const db = await Snowglobe.open({ storage: 'memory', seed: 7, credentials: { KEY: 'secret' } });
      t.after(() => db.close());
      const request = { method: 'GET', path: '/', headers: {}, body: new Uint8Array(0) };
      for (const check of checks) await db.httpEndpoint().exchange({ ...request, check });
      return (await db.httpEndpoint().exchange(request)).headers['x-amzn-requestid'];
    };
    assert.equal(await idAfter([{}]), await idAfter([]));
  });
});

describe('resource policies', () => {
  test('the current one decides on every route of a table', async (t) => {
    const { db, url, withKey } = await served(t, { private: false });
    const ofTable = Object.entries(ROUTES).filter(([, { isOfTable }]) => isOfTable);
    for (const [name, route] of ofTable) assert.equal((await withKey(route)).status, 200, name);
    await db.putResourcePolicy(denying(ARN, 'dynamodb:*'));
    for (const [name, route] of ofTable) assert.match((await withKey(route)).text, /with an explicit deny/, name);
    for (const table of [TableName, ARN, 'arn::table/fruit/x']) {
      assert.equal((await send(url, call('/_snowglobe/cluster/contributors', table))).status, 403, table);
    }
    await db.deleteResourcePolicy({ ResourceArn: ARN });
    for (const [name, route] of ofTable) assert.equal((await withKey(route)).status, 200, name);
  });

  test("a fork's own policy decides on its routes", async (t) => {
    const { withKey } = await served(t);
    await withKey({
      ...ROUTES['/db/*'],
      ...operation('DynamoDB_20120810.PutResourcePolicy', denying(ARN, 'dynamodb:*'), '/db/a'),
    });
    for (const name of ['/db/*', '/_snowglobe/db/*'])
      assert.match((await withKey(ROUTES[name])).text, /an explicit deny/, name);
    assert.equal((await withKey(ROUTES.DynamoDB)).status, 200);
  });

  test('auto scaling needs UpdateTable to change a target, and DescribeTable to see it', async (t) => {
    const { db, url } = await served(t);
    const ask = async (name, input) => JSON.parse((await send(url, withHeaders(scaling(name, input), BASIC))).text);
    const policy = { ...TARGET, PolicyName: 'p', TargetTrackingScalingPolicyConfiguration: { TargetValue: 70 } };
    await ask('RegisterScalableTarget', { ...TARGET, MinCapacity: 1, MaxCapacity: 9 });
    await ask('PutScalingPolicy', policy);
    await db.putResourcePolicy(denying(ARN, 'dynamodb:UpdateTable'));
    for (const name of ['RegisterScalableTarget', 'DeregisterScalableTarget', 'PutScalingPolicy', 'DeleteScalingPolicy']) {
      assert.equal((await ask(name, policy)).__type, 'AccessDeniedException', name);
    }
    const counts = async () => [
      (await ask('DescribeScalableTargets', TARGET)).ScalableTargets.length,
      (await ask('DescribeScalingPolicies', TARGET)).ScalingPolicies.length,
    ];
    assert.deepEqual(await counts(), [1, 1]);
    await db.putResourcePolicy(denying(ARN, 'dynamodb:DescribeTable'));
    assert.deepEqual(await counts(), [0, 0]);
  });

  test('a live query has the principal of its key, and the condition keys of its read', async (t) => {
    const shop = { secretAccessKey: KEY.secretAccessKey, principal: `arn:aws:iam::${ACCOUNT}:user/fig` };
    const { db, url } = await served(t, {}, { KEY: shop });
    // biome-ignore lint/suspicious/noTemplateCurlyInString: a policy variable.
    const foreign = { StringNotEquals: { 'dynamodb:LeadingKeys': '${aws:username}' } };
    await db.putResourcePolicy(denying(ARN, 'dynamodb:*', foreign));
    const first = async (query) => {
      for await (const event of live(url, { TableName, ...query })) return event;
    };
    assert.deepEqual(await first({ Key: { id: { S: 'fig' } } }), { Item: { id: { S: 'fig' } } });
    for (const query of [{}, { Key: { id: { S: 'pear' } } }]) assert.equal((await first(query)).name, 'AccessDeniedException');
  });

  test('a live query reads the binary key that the policy has allowed', async (t) => {
    const { db, url } = await served(t);
    await db.createTable({ ...fruit, TableName: 'bytes', AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'B' }] });
    for (const B of [new Uint8Array([0, 1]), 'AAE=']) await db.putItem({ TableName: 'bytes', Item: { id: { B } } });
    const events = live(url, { TableName: 'bytes', Key: { id: { B: 'AAE=' } } });
    assert.deepEqual((await events.next()).value, { Item: { id: { B: 'AAE=' } } });
    await events.return();
  });

  const tagged = { StringEquals: { 'aws:ResourceTag/stage': 'live' } };
  for (const [what, Condition, change] of [
    ['a new policy', { Null: { 'aws:PrincipalArn': 'true' } }, (db) => db.putResourcePolicy(denying(ARN, 'dynamodb:Scan'))],
    ['a new tag', tagged, (db) => db.tagResource({ ResourceArn: ARN, Tags: [{ Key: 'stage', Value: 'live' }] })],
    [
      'the time',
      { DateGreaterThan: { 'aws:CurrentTime': '2020-01-02' } },
      (db) => {
        db.cluster.advance(48 * 3_600_000);
        return db.putItem({ TableName, Item: { id: { S: 'pear' } } });
      },
    ],
  ]) {
    test(`a running live query ends when ${what} denies it`, async (t) => {
      const { db, url } = await served(t);
      await db.putResourcePolicy(denying(ARN, 'dynamodb:Scan', Condition));
      const events = live(url, { TableName });
      assert.equal((await events.next()).value.Count, 1);
      await change(db);
      assert.equal((await events.next()).value.name, 'AccessDeniedException');
      assert.equal((await events.next()).done, true);
    });
  }

  test("conditions see the client's address and headers", async (t) => {
    const warn = t.mock.method(console, 'warn');
    const { url } = await served(t);
    const client = new DynamoDB({ endpoint: url, region: 'local-1', credentials: { ...KEY } });
    for (const [Condition, isDenied] of [
      [{ IpAddress: { 'aws:SourceIp': '127.0.0.0/8' } }, true],
      [{ NotIpAddress: { 'aws:SourceIp': '127.0.0.0/8' } }, false],
      [{ StringLike: { 'aws:UserAgent': 'aws-sdk-js/*' } }, true],
    ]) {
      await client.putResourcePolicy(denying(ARN, 'dynamodb:Scan', Condition));
      const { name } = await client.scan({ TableName }).catch((error) => error);
      assert.equal(name, isDenied ? 'AccessDeniedException' : undefined, JSON.stringify(Condition));
    }
    assert.equal(warn.mock.callCount(), 0);
  });
});

describe('origins', () => {
  const PREFLIGHT = { method: 'OPTIONS', headers: { 'access-control-request-method': 'POST' } };
  const LOOPBACK = ['http://localhost:5173', 'https://127.0.0.1', 'http://[::1]:3000', 'http://shop.localhost:3000'];
  const OTHERS = [FOREIGN, 'null', 'http://localhost.other.example', 'https://app.example:8443'];

  test('the rejection recommends only a value that --cors accepts', async (t) => {
    const { url } = await served(t, {}, null);
    const advice = async (origin) => (await fetch(url, { headers: { origin } })).text();
    for (const origin of [FOREIGN, 'capacitor://localhost']) assert.ok((await advice(origin)).includes(`--cors ${origin}"`));
    for (const origin of ['null', 'file://']) assert.match(await advice(origin), /Serve the page over HTTP.*--cors '\*'/);
  });

  for (const [flags, options, allowed, rejected] of [
    ['no option', {}, LOOPBACK, OTHERS],
    ['--cors', { cors: ['https://app.example'] }, ['https://app.example'], [...LOOPBACK, ...OTHERS]],
    ['--no-private and --cors', { private: false, cors: [FOREIGN] }, [FOREIGN], LOOPBACK],
  ]) {
    test(`with ${flags}, other origins get 403 on every route`, async (t) => {
      const { url } = await served(t, options, null);
      for (const origin of [...allowed, url]) {
        for (const sent of [PREFLIGHT, SCAN]) {
          const { status, headers } = await send(url, withHeaders(sent, { origin }));
          assert.deepEqual([status, headers['access-control-allow-origin'], headers.vary], [200, origin, 'Origin']);
        }
      }
      for (const origin of rejected) {
        for (const sent of [PREFLIGHT, ...Object.values(ROUTES)]) {
          const { status, headers } = await send(url, withHeaders(sent, { origin }));
          assert.deepEqual([status, headers['access-control-allow-origin']], [403, undefined], `${origin} ${sent.path}`);
        }
      }
    });
  }

  test('without keys, /metrics and routes below /_snowglobe/ need a loopback host name, and API calls without an origin do not', async (t) => {
    const { url } = await served(t, {}, null);
    const host = 'other.example:8000';
    for (const [name, route] of Object.entries(ROUTES)) {
      const { status } = await send(url, withHeaders(route, { host }));
      assert.equal(status, name.startsWith('/_snowglobe/') || name === '/db/*' || name === '/metrics' ? 403 : 200, name);
    }
    // A site that has rebound its name to this machine is same-origin.
    assert.equal((await send(url, withHeaders(SCAN, { host, origin: `http://${host}` }))).status, 403);
  });

  test("with keys, the server's own pages work under any host name, and still need a key", async (t) => {
    const { url, withKey } = await served(t);
    const own = { host: 'db.example', origin: 'https://db.example' };
    assert.equal((await withKey(withHeaders(ROUTES['/metrics'], own))).status, 200);
    assert.equal((await send(url, withHeaders(ROUTES['/metrics'], own))).status, 401);
    assert.equal((await send(url, withHeaders(SCAN, own))).status, 400);
  });

  test('a monitor at another host name reads /metrics with a key, or from a server that is not private', async (t) => {
    const scrape = withHeaders(ROUTES['/metrics'], { host: 'host.docker.internal:8000' });
    const { url, withKey } = await served(t);
    assert.deepEqual([(await send(url, scrape)).status, (await withKey(scrape)).status], [401, 200]);
    assert.equal((await send((await served(t, { private: false }, null)).url, scrape)).status, 200);
  });

  test("in a container without keys, internal host names have every route, and a website's name shows no items", async (t) => {
    const { db, options } = await served(t, {}, null);
    const rejected = async (host, more) => {
      const router = new Router(db.httpEndpoint(), { ...options, ...more }, false);
      const names = [];
      for (const [name, { method = 'GET', path, headers, body = '' }] of Object.entries(ROUTES)) {
        const request = { method, path, headers: { ...headers, host }, body: Buffer.from(body), sourceIp: '172.17.0.1' };
        if ((await router.answer(request)).status === 403) names.push(name);
      }
      router.close();
      return names;
    };
    const localOnly = ['/_snowglobe/cluster/*', '/db/*', '/_snowglobe/db/*'];
    for (const name of ['dynamodb', 'my_db', 'localhost', '10.0.0.7', 'host.docker.internal', 'db.shop.svc.cluster.local'])
      assert.deepEqual(await rejected(`${name}:8000`), localOnly, name);
    assert.deepEqual(
      (await rejected('site.example:8000')).filter((name) => !localOnly.includes(name)),
      ['cluster', 'watch', 'live', 'buckets', 'requests'].map((name) => `/_snowglobe/${name}`),
    );
    assert.deepEqual(await rejected('site.example:8000', { cors: ['http://site.example:8000'] }), localOnly);
  });
});

describe('the command', () => {
  const LIST = operation('DynamoDB_20120810.ListTables', {});
  /** Runs a server until `use` is done, and returns its output. */
  async function output(options, use = () => {}) {
    const server = await startServer('--memory', ...options);
    try {
      await use((origin) => send(server.endpoint, withHeaders(LIST, { origin })));
    } finally {
      await server.stop();
    }
    return [...server.said().slice(1), server.complaints()].join('\n');
  }

  test('it rejects a foreign origin, unless it has --no-private', async () => {
    for (const [flags, expected] of [
      [[], [403, undefined]],
      [['--private'], [403, undefined]],
      [['--no-private'], [200, '*']],
    ]) {
      const text = await output(flags, async (from) => {
        const { status, headers } = await from(FOREIGN);
        assert.deepEqual([status, headers['access-control-allow-origin']], expected, `${flags}`);
        assert.equal((await from('http://localhost:5173')).status, 200);
      });
      assert.equal(text, '');
    }
  });

  test('--cors takes a list, and * for all origins', async () => {
    const listed = await output(
      ['--cors', 'https://A.example:443/, capacitor://localhost', '--cors', FOREIGN],
      async (from) => {
        for (const origin of ['https://a.example', 'capacitor://localhost', FOREIGN])
          assert.equal((await from(origin)).status, 200);
        assert.match((await from('https://third.example')).text, /--cors https:\/\/third\.example/);
      },
    );
    const all = await output(['--cors', '*'], async (from) => assert.equal((await from(FOREIGN)).status, 200));
    assert.equal(listed + all, '');
    for (const wrong of ['', 'app.example', 'https://app.example/path', 'https://*.example']) {
      const { code, stderr } = await runWarmCommand(['serve', '--port', '0', '--cors', wrong]);
      assert.deepEqual([code, stderr.startsWith('snowglobe: --cors must be origins')], [2, true], wrong);
    }
  });

  test('rehearse --record presents its key to a private server', async (t) => {
    const server = await startServer('--memory', '--access-key', 'KEY:secret');
    t.after(() => server.stop());
    const credentials = { accessKeyId: 'KEY', secretAccessKey: 'secret' };
    const client = new DynamoDB({ endpoint: server.endpoint, region: 'local-1', credentials });
    await client.createTable(fruit);
    await client.putItem({ TableName, Item: { id: { S: 'fig' } } });
    const env = { ...process.env, AWS_ACCESS_KEY_ID: 'KEY', AWS_SECRET_ACCESS_KEY: 'secret', AWS_SESSION_TOKEN: '' };
    const { stdout, stderr } = await runWarmCommand(['rehearse', '--record', server.endpoint], { env });
    assert.match(String(stdout), /"request": "put"/, String(stderr));
  });

  test('with keys and --no-private, it lists the routes that need none', async () => {
    const keys = ['--control', '--access-key', 'KEY:secret'];
    const open = Object.keys(ROUTES).filter((name) => ROUTES[name].open === 'if not private');
    assert.equal(
      await output([...keys, '--no-private']),
      `With --no-private, these routes need no access key: ${open.join(', ')}\n`,
    );
    assert.equal(await output(keys), '');
  });
});
