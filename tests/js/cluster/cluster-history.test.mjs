// Three clients read and write two items while replicas die, pause, lose each other and have wrong clocks. What they were told is judged by
// itself: one order of all requests must explain it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { scaled } from '../../support/scale.mjs';

const SEEDS = scaled(24, 60);
const REQUESTS = 20;
const TableName = 'Registers';

/** Numbers that look like chance, the same for the same seed. */
function chance(seed) {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

async function open(seed) {
  const network = { latencyMs: seed % 3 === 0 ? [0, 0] : [1, 20], loss: seed % 4 === 1 ? 0.05 : 0, reorder: 0.1 };
  const db = await Snowglobe.open({ storage: 'memory', clock: 'virtual', seed, cluster: { network } });
  await db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  return db;
}

/** What a client asks, and what it is told: `value` is written, or was read; `expected` is what a conditional write needs. */
async function ask(doc, call) {
  const Key = { id: call.id };
  if (call.kind === 'read') {
    const { Item } = await doc.get({ TableName, Key, ConsistentRead: true });
    call.value = Item?.value ?? 0;
    return;
  }
  const put = { TableName, Item: { ...Key, value: call.value } };
  if (call.kind === 'write') return doc.put(put);
  const names = { ExpressionAttributeNames: { '#v': 'value' } };
  const condition =
    call.expected === 0
      ? { ConditionExpression: 'attribute_not_exists(#v)', ...names }
      : { ConditionExpression: '#v = :v', ...names, ExpressionAttributeValues: { ':v': call.expected } };
  try {
    await doc.put({ ...put, ...condition });
    call.isRefused = false;
  } catch (error) {
    if (error.name !== 'ConditionalCheckFailedException') throw error;
    call.isRefused = true;
  }
}

/** The history of one run, and how the cluster looked at its end. */
async function run(seed) {
  const db = await open(seed);
  const doc = db.documentClient();
  const draw = chance(seed);
  const calls = [];
  let moment = 0;
  let written = 0;
  const client = async () => {
    for (let request = 0; request < REQUESTS; request += 1) {
      const call = { id: `item ${draw(2)}`, kind: ['read', 'write', 'swap'][draw(3)], begun: ++moment, ended: Infinity };
      if (call.kind !== 'read') call.value = ++written;
      if (call.kind === 'swap') call.expected = Math.max(0, written - 1 - draw(3));
      calls.push(call);
      try {
        await ask(doc, call);
        call.ended = ++moment;
      } catch (error) {
        assert.match(error.name, /^(ServiceUnavailable|InternalServerError)$/);
        // The first says that nothing has happened; after the second, a write may have, or may yet.
        call.isVoid = error.name === 'ServiceUnavailable' || call.kind === 'read';
      }
    }
  };
  const disturb = async () => {
    const { cluster } = db;
    for (let fault = 0; fault < REQUESTS; fault += 1) {
      await doc.get({ TableName, Key: { id: 'another' } }).catch(() => undefined);
      const ids = cluster.describe().partitions[0].replicas.map(({ id }) => id);
      const [one] = ids.splice(draw(3), 1);
      const faults = [
        () => cluster.kill(cluster.leaderOf(TableName) ?? one),
        () => cluster.pause(one),
        () => cluster.cut([one], ids.slice(draw(2)), { oneWay: draw(3) === 0 }),
        () => cluster.skewClock(one, draw(501) - 250),
        () => cluster.restart(),
        () => cluster.resume(),
        () => cluster.heal(),
        () => cluster.advance(draw(8_000)),
      ];
      faults[draw(faults.length)]();
    }
    for (const mend of ['restart', 'resume', 'heal']) cluster[mend]();
  };
  await Promise.all([client(), client(), client(), disturb()]);
  await db.cluster.recovered();
  for (const id of ['item 0', 'item 1']) {
    const last = { id, kind: 'read', begun: ++moment };
    await ask(doc, last);
    last.ended = ++moment;
    calls.push(last);
    for (let read = 0; read < 6; read += 1) {
      const { Item } = await doc.get({ TableName, Key: { id } });
      assert.equal(Item?.value ?? 0, last.value, `seed ${seed}: every replica has the same ${id}`);
    }
  }
  const described = db.cluster.describe();
  await db.close();
  return { calls, described };
}

/** True if the calls, each at one moment between its beginning and its end, explain what was told. */
function isLinearizable(calls) {
  const answered = calls.filter(({ ended }) => ended !== Infinity).length;
  const seen = new Set();
  const isExplained = (done, value, left) => {
    if (left === 0) return true;
    const state = `${done.toString(36)} ${value}`;
    if (seen.has(state)) return false;
    seen.add(state);
    const open = calls.map((call, at) => ({ call, bit: 1n << BigInt(at) })).filter(({ bit }) => (done & bit) === 0n);
    const firstEnd = Math.min(...open.map(({ call }) => call.ended));
    return open.some(({ call, bit }) => {
      if (call.begun > firstEnd) return false;
      const isAnswered = call.ended !== Infinity;
      const fits = call.expected === undefined || call.expected === value;
      if (call.kind === 'read' && call.value !== value) return false;
      if (isAnswered && call.kind === 'swap' && call.isRefused === fits) return false;
      const next = call.kind !== 'read' && fits ? call.value : value;
      return isExplained(done | bit, next, left - Number(isAnswered));
    });
  };
  return isExplained(0n, 0, answered);
}

test('one order of all requests explains every answer, whatever fails', async () => {
  for (let seed = 0; seed < SEEDS; seed += 1) {
    const { calls } = await run(seed);
    for (const id of ['item 0', 'item 1']) {
      const own = calls.filter((call) => call.id === id && !call.isVoid);
      assert.ok(isLinearizable(own), `seed ${seed}, ${id}: ${JSON.stringify(own)}`);
    }
  }
});

test('a seed gives the same run', async () => {
  for (const seed of [1, 2, 3]) assert.deepEqual(await run(seed), await run(seed));
});
