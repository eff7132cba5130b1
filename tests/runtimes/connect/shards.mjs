// Observes and prepares spread databases inside workerd, for tests and benchmarks.

import { connect } from 'snowglobe/cloudflare';
import { keyed } from './tables.mjs';

const SHARDS_FRAME = new TextEncoder().encode('\x01\x07#shards');

/** The RPCs that the isolate's objects have received from clients and from each other. `root` counts those that clients sent to a root. */
export const rpcs = { client: 0, peer: 0, root: 0 };

/** A test may set `intercept(object, execute)`, which then handles every RPC. */
export const network = { intercept: undefined };

const ATTEST = 23;

/** Whether a shard is comparing its template or its stored position with another's. A wake or a timer causes that, and no request. */
function isHousekeeping(frame) {
  const operation = String.fromCharCode(...frame.subarray(2, 2 + frame[1])).split(' ')[0];
  if (operation !== '#peer') return operation === '#template';
  // A message's kind follows its version and four varints.
  let at = 3 + frame[1];
  for (let varints = 0; varints < 4; at += 1) if (frame[at] < 0x80) varints += 1;
  return frame[at] === ATTEST;
}

export const observed = (Base) =>
  class extends Base {
    snowglobe(frame, hint) {
      const isOpaque = frame[1] > 0 && frame[2] === SHARDS_FRAME[2];
      if (!isOpaque || !isHousekeeping(frame)) rpcs[isOpaque ? 'peer' : 'client'] += 1;
      // The first call of a batch follows its flags and a length.
      const version = frame[0] === 3 ? frame[7 + frame[1]] : frame[0];
      if (!isOpaque && version === 1) rpcs.root += 1;
      if (network.intercept === undefined) return super.snowglobe(frame, hint);
      return network.intercept(this, () => super.snowglobe(frame, hint));
    }

    splitBytes() {
      return this.constructor.spread.splitBytes;
    }

    reset() {
      this.ctx.abort('reset by the test');
    }
  };

/** What `work` adds to {@link rpcs}. */
export async function rpcsOf(work) {
  const before = { ...rpcs };
  await work();
  return Object.fromEntries(Object.entries(rpcs).map(([kind, count]) => [kind, count - before[kind]]));
}

/** What `shards()` is made from. Each shard also tells whether it `isIdle`. */
export async function shardStates(namespace, name) {
  const frame = await namespace.getByName(name).snowglobe(SHARDS_FRAME);
  const text = new TextDecoder().decode(frame.subarray(2));
  if (frame[1] !== 0) throw new Error(text);
  return JSON.parse(text);
}

/** Waits until no shard has a split, an index change or a transaction outstanding. Returns the shards. */
export async function untilIdle(namespace, name) {
  let wasIdle = false;
  for (let waitMs = 1, end = Date.now() + 200_000; ; waitMs = Math.min(2 * waitMs, 200)) {
    const shards = await shardStates(namespace, name);
    const isIdle = shards.every(({ isIdle }) => isIdle);
    // The shards are not asked at the same instant, so work may have moved to one that has already responded.
    if (isIdle && wasIdle) return shards;
    if (Date.now() > end) throw new Error(`The database does not become idle: ${JSON.stringify(shards)}`);
    wasIdle = isIdle;
    if (!isIdle) await scheduler.wait(waitMs);
  }
}

/** Splits a database into at least `count` shards with a table that it then deletes. Shards never merge. */
export async function presplit(namespace, name, count) {
  const connection = connect(namespace, name);
  const splitBytes = await namespace.getByName(name).splitBytes();
  await connection.createTable(keyed('Ballast'));
  const data = { B: new Uint8Array(splitBytes / 16) };
  for (let items = 0, goal = 12 * count; ; goal += 2 * count) {
    for (; items < goal; items += 8) {
      const Ballast = Array.from({ length: 8 }, (_, n) => ({ PutRequest: { Item: { id: { S: `${items + n}` }, data } } }));
      await connection.batchWriteItem({ RequestItems: { Ballast } });
    }
    const { length } = await untilIdle(namespace, name);
    if (length >= count) break;
    if (items > 64 * count) throw new Error(`The database has only ${length} shards`);
  }
  await connection.deleteTable({ TableName: 'Ballast' });
  await untilIdle(namespace, name);
}

/** GSIs are eventually consistent. This namespace holds each request that may show one until the changes before it have arrived. */
export function withCurrentIndexes(namespace, name, stubOf = (id) => namespace.get(id)) {
  let isBehind = false;
  const call = async (id, frame, hint) => {
    const text = new TextDecoder().decode(frame.subarray(0, 16_384));
    if (isBehind && /IndexName|(?:Describe|Update|Delete)Table|FROM\s+[\w"-]+\s*\./i.test(text)) {
      isBehind = false;
      await untilIdle(namespace, name);
    }
    try {
      return await stubOf(id).snowglobe(frame, hint);
    } finally {
      isBehind ||= /(?:Put|Update|Delete|Write)Item|Execute|UpdateTable/.test(text);
    }
  };
  return {
    idFromName: (name) => namespace.idFromName(name),
    get: (id) => ({ snowglobe: (frame, hint) => call(id, frame, hint) }),
  };
}
