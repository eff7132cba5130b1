// Cloudflare's limit on the depth of calls causes no error in a spread database.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { LIMIT_ERRORS, LIMITS } from './simulated-limits.mjs';
import { sleep, time } from './simulated-object.mjs';
import { INDEXED, PLAIN, range, Shop, TableName } from './spread-support.mjs';

let messages;
beforeEach((t) => {
  messages = [];
  for (const level of ['error', 'warn']) t.mock.method(console, level, (...parts) => messages.push(parts.join(' ')));
});

const IDS = range(0, 40);
const { StreamSpecification: _, ...AUDIT } = { ...PLAIN, TableName: 'Audit' };
const visit = (id) => ({
  TableName,
  Key: { id },
  UpdateExpression: 'ADD visits :one',
  ExpressionAttributeValues: { ':one': 1 },
});
const visits = async (shop, input) => (await shop.items(input)).map((item) => item.visits);

async function splitShop(members) {
  const shop = new Shop({ template: [INDEXED, AUDIT] });
  await shop.put(IDS);
  assert.ok((await shop.settledShards()).length >= 4);
  await shop.deploy({ splitBytes: 1e9, ...members });
  return shop;
}

/** Runs `work` in an object whose newest request leaves no depth for a call. */
const atLimit = (object, work = () => {}) => object.callUntilReset(work, LIMITS.depth);

async function assertUnnoticed(shop) {
  await shop.untilAsleep();
  assert.deepEqual([new Set(shop.exceeded), messages], [new Set(['depth']), []]);
}

test('stream handlers that write to other shards get each record once', async () => {
  const onStream = async ({ Records }, { host }) => {
    for (const { dynamodb } of Records)
      await host.instance.doc.update({ ...visit(dynamodb.Keys.id.N * 7 + 1), TableName: 'Audit' });
  };
  const shop = await splitShop({ onStream, stream: { batchSize: 25, maximumRetryAttempts: 0 } });
  const rounds = scaled(5, 10);
  await shop.wait(Promise.all(range(0, rounds * IDS.length).map((n) => shop.doc.update(visit(n % IDS.length)))));
  await assertUnnoticed(shop);
  assert.deepEqual(await visits(shop, { TableName: 'Audit' }), Array(IDS.length).fill(rounds));
});

test('every kind of call between shards succeeds at the limit', async () => {
  const shop = await splitShop();
  const run = (work) => shop.wait(atLimit(shop.objects.at(-1), work));
  const start = time.now;
  await run(({ instance }) => Promise.all(IDS.map((id) => instance.doc.update(visit(id)))));
  await run(({ instance }) => instance.doc.transactWrite({ TransactItems: IDS.map((id) => ({ Update: visit(id) })) }));
  assert.ok(time.now - start < 500, 'no call has waited for the end of an alarm');
  assert.deepEqual(await visits(shop), Array(IDS.length).fill(2));
  await shop.untilAsleep();
  await run(({ instance }) => instance.db.compact());
  assert.deepEqual(await run(({ instance }) => instance.db.verify()), []);
  await run((host) => host.destroy());
  await assertUnnoticed(shop);
  assert.deepEqual(shop.stored, []);
});

test('splits, a template and destroy() need a depth of only one call', async () => {
  const shop = new Shop({ onStream() {} });
  shop.limits.depth = 2;
  await shop.put(IDS);
  assert.ok((await shop.settledShards()).length >= 3);
  await shop.deploy({ template: INDEXED, onStream: undefined });
  assert.equal((await shop.items({ IndexName: 'ByGroup' })).length, IDS.length);
  await shop.untilAsleep();
  await shop.inside(shop.root, (host) => host.destroy());
  await assertUnnoticed(shop);
  assert.deepEqual(shop.stored, []);
});

for (const isReset of [false, true]) {
  test(`onAlarm() can wait for a call that needs the next alarm${isReset ? ', and is retried after a reset' : ''}`, async () => {
    const events = [];
    const onAlarm = async () => {
      const { host } = shop.root.instance;
      events.push('began');
      await atLimit(shop.root);
      await Promise.all(IDS.map((id) => host.instance.doc.update(visit(id))));
      if (isReset && events.length === 1) return shop.root.reset();
      await sleep(60_000);
      events.push(`ended with alarm ${await host.alarm.applicationTime()}`);
    };
    const shop = await splitShop({ onAlarm });
    await shop.inside(shop.root, ({ alarm }) => alarm.setApplicationTime(time.now + 1_000));
    await assertUnnoticed(shop);
    assert.deepEqual(events, [...(isReset ? ['began'] : []), 'began', 'ended with alarm null']);
    assert.deepEqual(await visits(shop), Array(IDS.length).fill(isReset ? 2 : 1));
  });
}

test('a write that has timed out while it waited for the alarm is never sent', async () => {
  const shop = await splitShop();
  const update = ({ alarm, instance }) => {
    const nextRun = alarm.nextRun.bind(alarm);
    alarm.nextRun = () => sleep(40_000).then(nextRun);
    alarm.require = () => {};
    return Promise.allSettled(IDS.map((id) => instance.doc.update(visit(id)))).finally(() => delete alarm.require);
  };
  const outcomes = await shop.wait(atLimit(shop.root, update));
  await shop.untilAsleep();
  assert.ok(outcomes.some(({ reason }) => reason?.name === 'InternalServerError'));
  assert.deepEqual(
    await visits(shop),
    outcomes.map(({ value }) => value && 1),
  );
});

test("a stream handler's own call at the limit is no failed attempt, unless it recurses", async () => {
  const [calls, discarded] = [[], []];
  const onStream = ({ Records }, { depth }) => {
    const id = Number(Records[0].dynamodb.Keys.id.N);
    calls.push(id);
    if (depth === LIMITS.depth || id === 2) throw new Error('The webhook failed', { cause: new Error(LIMIT_ERRORS.depth) });
  };
  const onFailure = ({ records }) => void discarded.push(records[0].dynamodb.Keys.id.N);
  const shop = new Shop({ onStream, stream: { maximumRetryAttempts: 0, onFailure } });
  for (const id of [1, 2]) {
    await shop.wait(atLimit(shop.root, ({ instance }) => instance.doc.update(visit(id))));
    await shop.untilAsleep();
  }
  assert.deepEqual([calls, discarded], [[1, 1, ...Array(11).fill(2)], ['2']]);
});
