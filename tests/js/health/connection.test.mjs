// `status()` of `snowglobe/connect`, while nothing serves its port.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codesOf } from './support.mjs';

// The package captures this function when it is imported. The deadline expires only when a test says so.
const realTimeout = globalThis.setTimeout;
let expire;
globalThis.setTimeout = (callback, ms) => {
  if (ms !== 10_000) return realTimeout(callback, ms);
  expire = callback;
};
const { connect } = await import('snowglobe/connect');
globalThis.setTimeout = realTimeout;
const { Snowglobe } = await import('snowglobe');

async function unreachable(t) {
  const { port1, port2 } = new MessageChannel();
  t.after(() => port1.close());
  const db = connect(port2);
  const status = db.status();
  expire();
  assert.deepEqual(codesOf(await status), ['unreachable']);
  return { db, port: port1 };
}

test('it reports an unfinished opening, and its end', async (t) => {
  const { db, port } = await unreachable(t);
  const owner = await Snowglobe.open({ storage: 'memory' });
  const stop = owner.serve(port);
  assert.deepEqual(codesOf(await db.status()), []);
  stop();
  assert.deepEqual(codesOf(await db.status()), ['unreachable']);
  await db.close();
  await owner.close();
});

test('close() does not wait for it', async (t) => {
  const { db } = await unreachable(t);
  await db.close();
  await assert.rejects(db.status(), { name: 'DatabaseClosedError' });
});
