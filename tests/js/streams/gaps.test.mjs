// Records that expire unread are a gap, also in a stream shard that the subscription has not begun to read. Nothing else is.
// The folder `model` generates longer histories.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { NOTES, put } from '../../support/life-cycle.mjs';

const HOUR_MS = 3_600_000;
const template = { ...NOTES, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };

async function open(t) {
  t.mock.method(console, 'warn', () => {});
  const db = await Snowglobe.open({ storage: 'memory', template, clock: 'virtual' });
  t.after(() => db.close());
  const seen = [];
  const subscribe = (wait) => {
    const handler = ({ Records }) => seen.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S)) && wait?.();
    const options = { name: 'reader', startingPosition: 'TRIM_HORIZON', onGap: () => seen.push('gap') };
    return db.streams.subscribe(NOTES.TableName, handler, options);
  };
  const read = async () => {
    const subscription = subscribe();
    await subscription.drained().finally(() => subscription.close());
    return seen.splice(0);
  };
  /** After four hours, a write opens a new shard. */
  const putAfter = async (...pauses) => {
    for (const hours of pauses) {
      db.cluster.advance(hours * HOUR_MS);
      await put(db, `after ${hours}`);
    }
  };
  return { seen, subscribe, read, putAfter };
}

for (const [pauses, expected] of [
  [
    [5, 30],
    ['gap', 'after 30'],
  ],
  [
    [5, 6, 7, 30],
    ['gap', 'after 30'],
  ],
  [
    [50, 20],
    ['after 50', 'after 20'],
  ],
]) {
  test(`a subscription that was closed during writes after ${pauses} hours gets ${expected}`, async (t) => {
    const { read, putAfter } = await open(t);
    await putAfter(0);
    await read();
    await putAfter(...pauses);
    assert.deepEqual([await read(), await read()], [expected, []]);
  });
}

test('a new subscription has no gap', async (t) => {
  const { read, putAfter } = await open(t);
  await putAfter(0, 5, 30);
  assert.deepEqual([await read(), await read()], [['after 30'], []]);
});

test('a subscription whose shard expires while its handler runs has a gap', async (t) => {
  const { seen, subscribe, putAfter } = await open(t);
  await putAfter(0);
  await subscribe(() => (seen.length === 1 ? putAfter(5, 30) : undefined)).drained();
  assert.deepEqual(seen, ['after 0', 'gap', 'after 30']);
});

const TableName = NOTES.TableName;
const DISABLED = { StreamEnabled: false };
const LATEST = { startingPosition: 'LATEST' };

/** A stored database that is closed while time passes. */
class Application {
  seen = [];
  #now = Date.UTC(2030, 0);
  #storage = new MemoryStorage();

  static async open(t) {
    t.mock.method(console, 'warn', () => {});
    const app = new Application();
    t.after(() => app.db.close());
    return app.reopen(0);
  }

  async reopen(hours) {
    await this.db?.close();
    this.wait(hours);
    this.db = await Snowglobe.open({ storage: this.#storage, template, clock: () => this.#now });
    return this;
  }

  async restore() {
    const snapshot = await this.db.snapshot();
    await this.db.close();
    this.#storage = new MemoryStorage();
    this.db = await Snowglobe.restore(snapshot, { storage: this.#storage, clock: () => this.#now });
  }

  wait(hours) {
    this.#now += hours * HOUR_MS;
  }

  async put(...ids) {
    for (const id of ids) await put(this.db, id);
  }

  /** `then` runs in the handler. */
  subscribe(options, then) {
    const handler = ({ Records }) => this.seen.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.S)) && then?.();
    const onGap = () => this.seen.push('gap');
    return this.db.streams.subscribe(TableName, handler, {
      name: 'reader',
      startingPosition: 'TRIM_HORIZON',
      onGap,
      ...options,
    });
  }

  async read(options) {
    const subscription = this.subscribe(options);
    await subscription.drained().finally(() => subscription.close());
    return this.seen.splice(0);
  }

  async split() {
    this.db.cluster.split(this.db.cluster.describe().partitions[0].id);
    await this.db.flush();
  }

  setStream(StreamSpecification = template.StreamSpecification) {
    return this.db.updateTable({ TableName, StreamSpecification });
  }
}

test('handled shards that expire together are no gap', async (t) => {
  const app = await Application.open(t);
  for (const id of 'abcd') {
    await (await app.reopen(5)).put(id);
    assert.deepEqual(await app.read(), [id]);
  }
  assert.deepEqual(await (await app.reopen(30)).read(), []);
});

for (const name of ['reader', undefined]) {
  test(`a new ${name ? 'name' : 'unnamed subscription'} is not owed the shards that have expired`, async (t) => {
    const app = await Application.open(t);
    for (const id of 'abc') await (await app.reopen(5)).put(id);
    assert.deepEqual(await (await app.reopen(30)).read({ name }), []);
  });
}

for (const options of [LATEST, {}]) {
  test(`the first records of a stream are owed after a start at ${options.startingPosition ?? 'TRIM_HORIZON'}`, async (t) => {
    const app = await Application.open(t);
    await app.read(options);
    await app.put('a');
    assert.deepEqual([await (await app.reopen(30)).read(), await app.read()], [['gap'], []]);
  });

  test(`so are those of a later stream, after a start at ${options.startingPosition ?? 'TRIM_HORIZON'}`, async (t) => {
    const app = await Application.open(t);
    await app.read(options);
    await app.setStream(DISABLED);
    await app.setStream();
    await app.put('a');
    assert.deepEqual([await (await app.reopen(30)).read(), await app.read()], [['gap'], []]);
  });
}

for (const isCheckpointed of [false, true]) {
  test(`a new name is owed the rest of a shard that has begun to expire, ${isCheckpointed ? 'in a segment' : 'in memory'}`, async (t) => {
    t.mock.method(console, 'error', () => {});
    const app = await Application.open(t);
    await app.put('a');
    await (await app.reopen(3)).put('b');
    if (isCheckpointed) await app.db.compact();
    await app.reopen(22);
    const subscription = app.subscribe({}, () => Promise.reject(subscription.close()));
    await subscription.drained();
    assert.deepEqual(await (await app.reopen(3)).read(), ['b', 'gap']);
  });
}

test('a gap is reported once, although the handler then fails until a restart', async (t) => {
  t.mock.method(console, 'error', () => {});
  const app = await Application.open(t);
  await app.read();
  await app.put('a');
  await (await app.reopen(30)).put('b');
  const subscription = app.subscribe({}, () => Promise.reject(subscription.close()));
  await subscription.drained();
  assert.deepEqual(await (await app.reopen(1)).read(), ['gap', 'b', 'b']);
});

for (const [unread, expected] of [
  [[], []],
  [['e'], ['gap']],
]) {
  for (const [title, change] of Object.entries({
    'a split': (app) => app.split(),
    'two splits': (app) => app.split().then(() => app.split()),
    'a new stream': (app) => app.setStream(DISABLED).then(() => app.setStream()),
  })) {
    test(`${unread.length} unread records before ${title}, whose shard another reader has seen expire`, async (t) => {
      const app = await Application.open(t);
      await app.put(...'abcd');
      await app.read();
      await app.put(...unread);
      await change(app);
      await (await app.reopen(30)).read({ name: 'other' });
      assert.deepEqual([[...new Set(await app.read())], await (await app.reopen(1)).read()], [expected, []]);
    });
  }

  test(`${unread.length} unread records in two shards that compact() drops`, async (t) => {
    const app = await Application.open(t);
    await app.put('a');
    await (await app.reopen(5)).put('b');
    await app.read();
    await app.put(...unread);
    await app.setStream(DISABLED);
    await app.db.compact({ dropClosedStreams: true });
    assert.deepEqual([await app.read(), await app.read(), await app.read({ name: 'new' })], [expected, [], []]);
  });

  test(`${unread.length} unread records of a table that is deleted while the handler runs for a day`, async (t) => {
    const app = await Application.open(t);
    await app.put('a');
    const slow = async () => {
      await app.put(...unread);
      await app.db.deleteTable({ TableName });
      app.wait(30);
      await app.db.listTables();
    };
    await app.subscribe({ batchSize: 1 }, slow).drained();
    assert.deepEqual(app.seen, ['a', ...expected]);
  });
}

test('unread records are a gap in each partition of a restored snapshot', async (t) => {
  for (const id of 'abcdef') {
    const app = await Application.open(t);
    await app.put(...'ghijkl');
    await app.split();
    await app.put(...'ghijkl');
    app.wait(3);
    await app.put(id);
    app.wait(22);
    await app.restore();
    app.subscribe().close();
    assert.deepEqual([...new Set(await (await app.reopen(30)).read())], ['gap'], id);
    assert.deepEqual(await (await app.reopen(1)).read(), []);
  }
});

test('an unnamed subscription has a gap if the next shard begins to expire while its handler runs', async (t) => {
  const app = await Application.open(t);
  await app.put('a');
  const slow = async () => {
    for (const hours of [5, 3]) {
      app.wait(hours);
      await app.put(`after ${hours}`);
    }
    app.wait(22);
  };
  await app.subscribe({ name: undefined, batchSize: 1 }, () => app.seen.length === 1 && slow()).drained();
  assert.deepEqual(app.seen, ['a', 'gap', 'after 3']);
});
