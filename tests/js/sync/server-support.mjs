// A sync server on a database in memory, and a minimal client that sends raw messages.
import assert from 'node:assert/strict';
import { Snowglobe } from 'snowglobe';
import { createSyncServer, syncTable } from 'snowglobe/sync/server';

const table = (TableName, keys) => ({
  TableName,
  KeySchema: Object.keys(keys).map((AttributeName, index) => ({ AttributeName, KeyType: index ? 'RANGE' : 'HASH' })),
  AttributeDefinitions: Object.entries(keys).map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType })),
  BillingMode: 'PAY_PER_REQUEST',
});
export const template = [
  table('Tasks', { list: 'S', id: 'S' }),
  table('Numbers', { list: 'N', id: 'N' }),
  table('Binaries', { list: 'B', id: 'B' }),
  table('Profiles', { list: 'S' }),
];

export const range = (length, make = (index) => index) => Array.from({ length }, (_, index) => make(index));
export const key = (id, list = 'a') => ({ list: { S: list }, id: { S: String(id) } });
export const partition = (list = 'a') => ({ TableName: 'Tasks', Key: { list: { S: list } } });
export const text = (length, character = 'x') => ({ text: { S: character.repeat(length) } });
export const put = (id, attributes, more) => ({ Put: { TableName: 'Tasks', Item: { ...key(id), ...attributes }, ...more } });
export const add = (id, more) => ({
  Update: {
    TableName: 'Tasks',
    Key: key(id),
    UpdateExpression: 'ADD n :one',
    ExpressionAttributeValues: { ':one': { N: '1' } },
    ...more,
  },
});
export const IF_EXISTS = { ConditionExpression: 'attribute_exists(id)' };
export const message = (body) =>
  JSON.stringify({ protocol: 1, version: 0, user: 'ann', id: 'm', ...(body.pull && { writers: [] }), ...body });
/** Each write is an action or a list of actions. */
export const pushOf = (writes, writer = 'w', first = 1) => ({
  push: { writer, writes: writes.map((actions, index) => ({ seq: first + index, version: 0, actions: [actions].flat() })) },
});
export const verdicts = ({ push }) => push.rejected.map(({ seq, name }) => `${seq} ${name.replace('Exception', '')}`);
export const streamEvent = (keys, name = 'Tasks') => ({
  Records: keys.map((Keys) => ({
    eventSourceARN: `arn:aws:dynamodb:us-east-1:000000000000:table/${name}/stream/1`,
    dynamodb: { Keys },
  })),
});

/** `world.intercept(operation, input, run)` can replace the server's database calls, and `world.calls` lists them. */
export async function setUp(t, { connect = (db) => db, ...options } = {}) {
  const db = await Snowglobe.open({
    storage: 'memory',
    template: [...template, syncTable, table('Secrets', { list: 'S', id: 'S' })],
  });
  t.after(() => db.close());
  const target = connect(db);
  const method = (operation) => async (input) => {
    world.calls.push({ operation, input });
    const run = () => target[operation](input);
    return world.intercept ? world.intercept(operation, input, run) : run();
  };
  const observed = Object.fromEntries(['query', 'transactGetItems', 'transactWriteItems'].map((name) => [name, method(name)]));
  let writers = 0;
  const world = {
    db,
    calls: [],
    count: (operation) => world.calls.filter((call) => call.operation === operation).length,
    /** A server on the database itself would start to follow its tables, which reloads the replicas once. */
    instanceOn: (other) =>
      world.instance({ db: Object.fromEntries(Object.keys(observed).map((name) => [name, (input) => other[name](input)])) }),
    instance: (more) => createSyncServer({ db: observed, template, authorize: () => 'write', ...options, ...more }),
    items: async (TableName = 'Tasks') => (await db.scan({ TableName })).Items,
    async send(body, server = world.server) {
      const response = await server.handle(message(body), { id: body.user ?? 'ann' });
      world.bytes = Buffer.byteLength(response);
      return JSON.parse(response);
    },
    /** On a slow machine, a push can take several requests. */
    async push(writes, writer = `w${writers++}`, first = 1) {
      for (;;) {
        const response = await world.send(pushOf(writes, writer, first));
        if (!(response.push?.through < first + writes.length - 1)) return response;
      }
    },
    reader: (partitions = [partition()]) => new Reader(world, partitions),
  };
  world.server = world.instance();
  return world;
}

class Reader {
  resets = 0;
  received = 0;

  constructor(world, partitions) {
    this.world = world;
    this.pull = structuredClone(partitions);
    this.maps = partitions.map(() => new Map());
  }

  get items() {
    return this.maps.flatMap((map) => [...map.keys()].sort().map((id) => map.get(id)));
  }

  async step() {
    const { pull, error } = await this.world.send({ pull: this.pull });
    assert.ifError(error);
    const idOf = (item) => Object.values(item.id ?? item.list)[0];
    for (const [index, page] of pull.pages.entries()) {
      if (!page) continue;
      const { cursor, isReset, items = [], deleted = [] } = page;
      assert.equal(new Set([...items, ...deleted].map(idOf)).size, items.length + deleted.length);
      assert.ok(this.world.bytes <= 2 ** 20 || items.length <= 1);
      this.pull[index].cursor = cursor;
      this.resets += isReset ? 1 : 0;
      this.received += items.length;
      if (isReset) this.maps[index].clear();
      for (const item of items) this.maps[index].set(idOf(item), item);
      for (const item of deleted) this.maps[index].delete(idOf(item));
    }
    return pull.state;
  }

  /** Resolves to the number of round trips. */
  async sync(betweenPages) {
    for (let count = 1; count < 50; count++) {
      const state = await this.step();
      if (state === 'complete') return count;
      assert.equal(state, 'more');
      await betweenPages?.(count);
    }
    assert.fail('the pull does not end');
  }
}
