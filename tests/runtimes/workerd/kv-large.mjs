// Large values in a KvObject, from a Worker and from inside, and the routes of the chat backend.

import { KvObject as Base, connect } from 'snowglobe/cloudflare';
import { kvQuery, kvTable, openKv } from 'snowglobe/kv';
import { addMessage, conversationsOf, deleteUser, intactMessages, toolResult } from '../../js/kv/chat-backend.mjs';
import { largeSamples, readAll, setAll, VALUE_BYTES_MAX } from '../../js/kv/large-samples.mjs';
import { observed, untilIdle } from '../connect/shards.mjs';

const range = (length) => Array.from({ length }, (_, at) => at);
const keyOf = (at) => `values/${`${at}`.padStart(3, '0')}`;
const bytesOf = (at) => new Uint8Array(VALUE_BYTES_MAX).fill(at);
const isBytesOf = (at, value) => value.length === VALUE_BYTES_MAX && value[0] === at && value.at(-1) === at;

/** workerd's `isDeepStrictEqual()` takes seconds for each byte array. */
const replacer = (_, value) => (value instanceof Uint8Array ? value.toBase64() : value instanceof Map ? [...value] : value);
const isEqual = (one, other) => JSON.stringify(one, replacer) === JSON.stringify(other, replacer);

const CASES = {
  async fill(kv, count) {
    for (const at of range(count)) await kv.set(keyOf(at), bytesOf(at));
  },
  async list(kv) {
    let count = 0;
    for await (const { value } of kv.list('values/')) if (isBytesOf(count, value)) count++;
    return count;
  },
  async gather(kv, count) {
    const values = await Promise.all(range(count).map((at) => kv.get(keyOf(at))));
    return values.filter((value, at) => isBytesOf(at, value)).length;
  },
  one: (kv, at) => kv.set(keyOf(at), bytesOf(at)).then(() => {}),
  /** Each large write is followed by a call on its key, which must not overtake it. */
  async burst(kv, count) {
    const text = 'x'.repeat(VALUE_BYTES_MAX);
    const writes = [(key) => kv.set(key, text), (key) => kv.update(key, () => text)];
    const calls = range(count).flatMap((at) => [
      writes[at % 2](`burst/${at}`).then(() => 0),
      kv.delete(`burst/${at}`),
      kv.transaction((tx) => tx.set(`committed/${at}`, text)).then(() => 0),
    ]);
    return (await Promise.all(calls)).filter(Boolean).length;
  },
  clear: (kv) => kv.clear('values/'),
  async forms(kv) {
    const samples = largeSamples();
    await setAll(kv, samples);
    return isEqual(await readAll(kv), samples);
  },
  /** Each key is a partition of its own, so the shards split. */
  async scatter(kv, count) {
    await Promise.all(range(count).map((at) => kv.set(`key:${at}`, bytesOf(at))));
  },
  async rotate(kv, count) {
    let moved = 0;
    for (const at of range(count)) {
      await kv.transaction(async (tx) => {
        tx.set(`moved:${at}`, await tx.get(`key:${at}`));
        tx.delete(`key:${at}`);
      });
      moved += isBytesOf(at, await kv.get(`moved:${at}`));
    }
    return moved;
  },
  addMessage: (kv, user, conversation, number) => addMessage(kv, user, conversation, { number, result: toolResult(number) }),
  intactMessages: (kv, ...args) => intactMessages(kv, ...args, isEqual),
  deleteUser,
  keys: async (kv) => (await Array.fromAsync(kv.scan(), ({ key }) => key)).sort(),
};

export class KvObject extends Base {
  fetch(request) {
    const { searchParams } = new URL(request.url);
    const [user, prefix] = [searchParams.get('user'), searchParams.get('prefix')];
    return this.acceptLive(request, kvQuery(prefix ?? conversationsOf(user)));
  }

  inside(name, ...args) {
    return CASES[name](openKv(this.db), ...args);
  }

  async memoryBytes() {
    return (await this.db).session.module.memory.buffer.byteLength;
  }
}

export class Spread extends observed(KvObject) {
  static spread = { binding: 'SPREAD', splitBytes: 10_000_000 };
  static template = { ...kvTable, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' } };
}

export default {
  async fetch(request, env) {
    const [, name, where] = new URL(request.url).pathname.split('/');
    const namespace = name === 'spread' ? env.SPREAD : env.KVOBJECT;
    const object = namespace.getByName(name);
    if (where === 'live') return object.fetch(request);
    if (where === 'memory') return Response.json(await object.memoryBytes());
    if (where === 'shards') return Response.json((await untilIdle(namespace, name)).length);
    const [call, ...args] = await request.json();
    const result = where === 'inside' ? object.inside(call, ...args) : CASES[call](openKv(connect(namespace, name)), ...args);
    return Response.json((await result) ?? null);
  },
};
