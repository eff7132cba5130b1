// An application's Durable Object that uses another object's store, inside and outside its critical sections.

import './counted-timers.mjs';
import { DurableObject } from 'cloudflare:workers';
import { connect } from 'snowglobe/cloudflare/client';
import { kvTable, openKv } from 'snowglobe/kv';
import { otherCaller } from '../../js/kv/other-caller.mjs';
import { retried } from '../../js/kv/retried.mjs';

// The package then takes this for a workerd in which a timer that is due outside a section blocks those inside.
delete WebSocket.prototype.bufferedAmount;

/** A namespace whose RPCs pass through `wrap`, which gets the frame, and the function that delivers it. */
const wrapped = (namespace, wrap) => ({
  idFromName: (name) => namespace.idFromName(name),
  get(...args) {
    const stub = namespace.get(...args);
    return { snowglobe: (frame, hint) => wrap(frame, (sent) => stub.snowglobe(sent, hint)) };
  },
});

const isBatch = (frame) => frame[0] === 3;

const appending = (key, n) => ({
  TableName: kvTable.TableName,
  Key: { pk: key, sk: key },
  UpdateExpression: 'SET seen = list_append(if_not_exists(seen, :none), :n)',
  ExpressionAttributeValues: { ':none': [], ':n': [n] },
  ReturnValues: 'ALL_NEW',
});

export class Caller extends DurableObject {
  #kv = openKv(this.env.KV);

  #append = (key, suffix) => this.#kv.update(key, (text = '') => text + suffix);

  /** An update whose first attempt conflicts. */
  #conflicting(key) {
    const beside = otherCaller();
    return this.#kv.update(key, async (text) => {
      if (text === undefined) await beside(() => openKv(this.env.KV).set(key, 'a'));
      return `${text}b`;
    });
  }

  #within(section, work) {
    if (section === 'none') return work();
    return section === 'block' ? this.ctx.blockConcurrencyWhile(work) : this.ctx.storage.transaction(work);
  }

  async overtake(section, group = section) {
    if (section === 'nested') return this.#within('block', () => this.overtake('transaction', group));
    const kv = this.#kv;
    const [text, count] = [`${group}/text`, `${group}/count`];
    await Promise.all([kv.set(text, '-'), kv.set(count, 0)]);
    const outside = [this.#append(text, 'a'), this.#append(text, 'b'), kv.increment(count), kv.increment(count, { by: 10 })];
    // A timer that is due outside blocks those inside.
    setTimeout(() => {});
    const inside = await this.#within(section, async () => {
      const [value, entries] = await Promise.all([kv.get(text), Array.fromAsync(kv.list(`${group}/`))]);
      await kv.increment(count, { by: 100 });
      return [value, entries.length, await this.#append(text, 'x'), await this.#spell(`${group}:inside`, 'abc')];
    });
    await Promise.all(outside);
    return { inside, after: await Promise.all([kv.get(text), kv.get(count)]) };
  }

  async close(section) {
    const key = `closing:${section}`;
    const held = `${key}:held`;
    const outside = [
      this.#kv.get('closing'),
      this.#kv.set(key, 'closed'),
      this.#append(held, 'a'),
      this.#kv.set(held, 'queued'),
    ];
    const value = await this.#within(section, () => this.#kv.close().then(() => openKv(this.env.KV).get(key)));
    await Promise.all(outside);
    return [value, await openKv(this.env.KV).get(held), await this.#kv.get(key).catch(({ name }) => name)];
  }

  async closeAfter(section) {
    const key = `after:${section}`;
    const outside = [this.#append(key, 'c'), this.#append(key, 'd')];
    setTimeout(() => {});
    const inside = await this.#within(section, () =>
      Promise.all([this.#append(key, 'a'), this.#append(key, 'b'), this.#kv.get(key)]),
    );
    await this.#kv.close();
    return [...inside, ...(await Promise.all(outside))];
  }

  /** The first increment takes three requests, because the counter has no expiry. The section ends after one. */
  async outlast(section) {
    const [kv, key] = [this.#kv, `outlast:${section}`];
    await kv.set(key, 0);
    const outside = Promise.allSettled([kv.update(key, () => undefined), this.#append(`${key}:held`, 'a')]);
    const counts = [];
    await this.#within(section, () => {
      counts.push(kv.increment(key, { ttlMs: 60_000 }));
      return kv.get(`${key}:held`);
    });
    counts.push(kv.increment(key, { by: 10 }));
    await outside;
    return Promise.all(counts);
  }

  async conflict(section) {
    const key = `conflict:${section}`;
    const outside = this.#append(key, 'c');
    setTimeout(() => {});
    const inside = await this.#within(section, () => this.#conflicting(key));
    return [inside, await outside];
  }

  /** A retry outside the section holds the key's turn until the one inside has committed. */
  async turn(section, key = `turn:${section}`) {
    const [held, inside] = [Promise.withResolvers(), Promise.withResolvers()];
    const outside = retried(this.#kv, key, () => held.resolve() ?? inside.promise);
    await held.promise;
    await this.#within(section, () => retried(this.#kv, key));
    inside.resolve();
    await outside;
    return this.#kv.get(key);
  }

  /** The same as in later versions of workerd, where the timers inside a section fire, and the turn's timer outside does not. */
  turnWithTimers(section) {
    WebSocket.prototype.bufferedAmount = 0;
    setTimeout.droppedMs = 480;
    return this.turn(section, `timers:${section}`).finally(() => {
      delete WebSocket.prototype.bufferedAmount;
      setTimeout.droppedMs = undefined;
    });
  }

  /** A retry waits for a nested one on its key, while a timer is due outside. */
  async nestedTurn(section) {
    const key = `nestedTurn:${section}`;
    let nested;
    // Such a workerd would block the turn's timer.
    if (section !== 'none') setTimeout.droppedMs = 480;
    await this.#within(section, () => retried(this.#kv, key, () => (nested ??= retried(this.#kv, key))));
    setTimeout.droppedMs = undefined;
    return this.#kv.get(key);
  }

  /** An update and a read that overtake nothing, and whose first attempts fail. */
  async retry(section) {
    const key = `retry:${section}`;
    let failures = 2;
    const failing = wrapped(this.env.KV, async (frame, send) => {
      if (failures-- > 0) throw new Error('Network connection lost.');
      return send(frame);
    });
    setTimeout(() => {});
    const before = setTimeout.calls;
    const results = await this.#within(section, async () => [await this.#conflicting(key), await openKv(failing).get(key)]);
    return [...results, setTimeout.calls - before];
  }

  /**
   * Four batches are rejected, as for a stale map. Two are sent outside the section, and two inside, each in its own turn.
   * With `isReversed`, the first of each pair gets its rejection several round trips after the second.
   */
  async rejected(section, isReversed = false) {
    const key = `rejected:${section}:${isReversed}`;
    const rejections = [];
    const namespace = wrapped(this.env.KV, async (frame, send) => {
      if (!isBatch(frame) || rejections.length === 4) return send(frame);
      const number = rejections.push(Promise.withResolvers()) - 1;
      // The prefix is that of a routed response without a map.
      const response = Uint8Array.of(1, 2, 0, 0, 0, 0, ...(await send(new Uint8Array(2))));
      rejections[number].resolve();
      if (!isReversed || number % 2 === 1) return response;
      await rejections[number + 1].promise;
      for (let trips = 0; trips < 3; trips += 1) await this.#kv.get('another key');
      return response;
    });
    const doc = connect(namespace, 'snowglobe').documentClient();
    const start = async (first) => {
      const calls = [doc.update(appending(key, first)), doc.update(appending(key, first + 1))];
      // A turn ends after 256 microtasks.
      for (let left = 300; left > 0; left -= 1) await undefined;
      return [...calls, doc.update(appending(key, first + 2))];
    };
    const outside = await start(0);
    await this.#within(section, async () => Promise.all(await start(3)));
    return (await Promise.all(outside)).at(-1).Attributes.seen;
  }

  reversed(section) {
    return this.rejected(section, true);
  }

  async #spell(key, word, between = () => this.#kv.get('another key')) {
    const calls = [];
    for (const letter of word) {
      calls.push(this.#append(key, letter));
      await between();
    }
    return (await Promise.all([this.#kv.get(key), ...calls]))[0];
  }

  spell(section) {
    return this.#spell('across', 'hello world', () => this.#within(section, () => this.ctx.storage.put('a', 1)));
  }
}

export default {
  async fetch(request, env) {
    const [, name, section] = new URL(request.url).pathname.split('/');
    return Response.json(await env.CALLER.getByName(request.url)[name](section));
  },
};
