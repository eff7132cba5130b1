// The server side: one database, two instances of the sync server whose calls interleave and fail, a stream, and backups.

import { isDeepStrictEqual } from 'node:util';
import { host } from '../../model/host.mjs';
import { accessOf, addressOf, byName, isValidChange, nameOf, showItems, templateOf } from './application.mjs';
import { Mutex } from './mutex.mjs';

const OPERATIONS = ['query', 'transactGetItems', 'transactWriteItems', 'scan'];
/** `AccessDeniedException` is IAM's here, and so no verdict. */
const OUTAGES = [
  'ThrottlingException',
  'ProvisionedThroughputExceededException',
  'ResourceNotFoundException',
  'AccessDeniedException',
];

const errorOf = (name, more) => Object.assign(new Error('injected'), { name }, more);
const cancellation = (actions, index, Code) =>
  errorOf('TransactionCanceledException', {
    CancellationReasons: actions.map((_, at) => ({ Code: at === index ? Code : 'None' })),
  });

/** Undefined for the server's own table. */
function keyOfAction(action) {
  const [{ TableName, Item, Key }] = Object.values(action);
  return TableName === 'SnowglobeSync' ? undefined : nameOf(Item ?? Key);
}

/** The items of the application's tables that a call reads or writes. */
function costOf(name, { TableName, Limit, TransactItems }) {
  if (name === 'scan') return {};
  if (name === 'query') return { reads: TableName === 'SnowglobeSync' ? 0 : Limit };
  return { [name === 'transactGetItems' ? 'reads' : 'writes']: TransactItems.filter(keyOfAction).length };
}

/** The rest of a connection to a Snowglobe database, whose streams are new after each restore. */
const connectionAfter = (restores) => ({
  documentClient() {},
  listStreams: async () => ({ Streams: [{ StreamLabel: `${restores}` }] }),
});

function recordOf({ key }) {
  const { TableName, Key } = addressOf(key);
  const values = Object.entries(Key).map(([name, value]) => [
    name,
    typeof value === 'string' ? { S: value } : { N: `${value}` },
  ]);
  return {
    eventSourceARN: `arn:aws:dynamodb:local-1:000000000000:table/${TableName}/stream/2030-01-01T00:00:00.000`,
    dynamodb: { Keys: Object.fromEntries(values) },
  };
}

export class Backend {
  instances = [];
  minVersion = 0;
  restores = 0;
  #world;
  #db;
  #backup;
  #epoch = '';
  #started = 0;
  /** One database call runs at a time, so that the history has the order of the commits. */
  #mutex = new Mutex();
  #stream = { changes: [], position: 0 };
  /** An item that the last transaction has not reached yet, as `{ key, old }`: a Query misses the change, and transactions conflict. */
  #committing;

  constructor(world) {
    this.#world = world;
  }

  async open() {
    const { seed, product } = this.#world;
    this.#db = await product.Snowglobe.open({ storage: 'memory', seed, template: [...templateOf(1), product.syncTable] });
    this.restartAll();
  }

  close() {
    return Promise.all([this.#db?.close(), this.#backup?.db.close()]);
  }

  restartAll() {
    for (let slot = 0; slot < (this.#world.has.twoServers ? 2 : 1); slot += 1) this.restart(slot);
  }

  /** The calls that the old instance has sent may still take effect. */
  restart(slot) {
    const world = this.#world;
    this.instances[slot]?.crash();
    const instance = {
      name: `s${++this.#started}`,
      slot,
      requests: new Set(),
      minVersion: this.minVersion,
      restores: this.restores,
    };
    instance.crashed = new Promise((resolve) => (instance.crash = resolve));
    instance.server = world.product.createSyncServer({
      db: {
        ...Object.fromEntries(OPERATIONS.map((name) => [name, (input) => this.#call(instance, name, input)])),
        ...(world.has.followedStreams && connectionAfter(this.restores)),
      },
      template: templateOf(1),
      epoch: this.#epoch,
      minVersion: this.minVersion,
      logLength: world.config.logLength,
      authorize: (input) => this.#rule(() => this.#authorize(input)),
      ...((world.has.transform || world.has.brokenWrites) && {
        transform: (input) => this.#rule(() => this.#transform(input)),
      }),
      ...(world.has.validate && { validate: (input) => this.#rule(() => this.#validate(input)) }),
    });
    this.instances[slot] = instance;
  }

  /** Resolves with undefined if the instance crashes. */
  use(work) {
    const instance = this.#world.random.pick(this.instances);
    return Promise.race([work(instance), instance.crashed]);
  }

  #rule(evaluate) {
    const world = this.#world;
    if (world.fault('failingRules', 0.02))
      throw errorOf(world.random.pick(['Error', 'ValidationException', 'AccessDeniedException']));
    return world.chance(0.1) ? world.pause(5).then(evaluate) : evaluate();
  }

  async #authorize({ user: { id }, Key, doc }) {
    const { has, history, obstacles, partitionFaults } = this.#world;
    const partition = nameOf(Key);
    if (obstacles.failsAuthorize(id, partition) || partitionFaults.hits('rule', partition)) throw errorOf('TypeError');
    if (!has.docRules || partition !== 'club') return accessOf(history.current, id, partition);
    const { Item } = await doc.get(addressOf(`${id}/0`));
    return accessOf({ grants: history.current.grants, items: { [`${id}/0`]: Item } }, id, partition);
  }

  #transform({ user, version, actions, conditions }) {
    const world = this.#world;
    // The label of a delete is in its condition.
    const [first] = actions;
    const ConditionCheck = first.Delete && conditions.find(({ Key }) => nameOf(Key) === nameOf(first.Delete.Key));
    if (world.obstacles.failsTransform(world.writes.identify(ConditionCheck ? { ConditionCheck } : first)))
      throw errorOf('TypeError');
    if (!world.has.transform) return undefined;
    const stamp = `${user.id} ${version}`;
    return actions.map(({ Put, ...others }) => (Put ? { Put: { ...Put, Item: { ...Put.Item, stamp } } } : others));
  }

  #validate({ user, version, changes }) {
    const world = this.#world;
    for (const { newItem } of changes.filter((change) => change.newItem)) {
      const write = world.writes.identify({ Put: { Item: newItem } });
      world.check(
        write.user === user.id && write.version === version,
        `validate gets ${write} from ${user.id} in version ${version}`,
      );
    }
    return changes.every(({ oldItem, newItem }) => isValidChange(oldItem, newItem)) || world.random.pick(['invalid', false, 1]);
  }

  async #call(instance, name, input) {
    const world = this.#world;
    const haltIfCrashed = () => this.instances.includes(instance) || new Promise(() => {});
    await haltIfCrashed();
    const { TransactItems: actions } = input;
    if (world.fault('throttling', 0.04)) {
      if (!actions || world.chance(0.5)) throw errorOf(world.random.pick(OUTAGES));
      throw cancellation(
        actions,
        world.random.below(actions.length),
        world.random.pick(['ThrottlingError', 'TransactionConflict']),
      );
    }
    if (world.obstacles.throttles(costOf(name, input))) throw errorOf('ThrottlingException');
    if (world.partitionFaults.failsRead(name, input)) throw errorOf(world.random.pick(OUTAGES));
    const requests = [...instance.requests];
    const execute = async (ms) => {
      await world.pause(ms);
      return this.#mutex.run(() => instance.restores === this.restores && this.#execute(instance, name, input, requests));
    };
    const isWrite = name === 'transactWriteItems';
    if (isWrite && world.fault('lateCommits', 0.08)) {
      world.spawn(() => execute(world.random.pick([0, 30, 500])).catch(() => {}));
      throw errorOf('InternalServerError');
    }
    if (world.fault('serverCrashes', isWrite ? 0.06 : 0.01)) this.restart(instance.slot);
    return execute(world.chance(0.05) ? 100 : world.config.databaseMs).finally(haltIfCrashed);
  }

  async #execute(instance, name, input, requests) {
    const world = this.#world;
    const { TransactItems: actions = [] } = input;
    const keys = actions.map(keyOfAction);
    world.detail(`${instance.name} ${name} ${keys.map((key) => key ?? '*').join(' ')}`);
    if (this.#committing?.untilMs < host.elapsed) this.#committing = undefined;
    if (this.#committing && keys.includes(this.#committing.key)) {
      world.count('conflicts with a partial commit');
      throw cancellation(actions, keys.indexOf(this.#committing.key), 'TransactionConflict');
    }
    if (name === 'query') return this.#query(input);
    if (name !== 'transactWriteItems') return this.#db[name](input);
    const owners = actions.filter((_, at) => keys[at]).map((action) => world.writes.identify(action));
    const writes = [...new Set(owners)];
    const key = world.random.pick(writes.flatMap(({ written }) => written));
    const lagging =
      key &&
      world.fault('partialCommits', 0.4) &&
      (await this.#db.getItem({ ...addressOf(key), Key: recordOf({ key }).dynamodb.Keys }));
    const output = await this.#db.transactWriteItems(input).catch((error) => {
      const codes = error.CancellationReasons?.map(({ Code }) => Code);
      world.detail(`${instance.name} gets ${codes ?? error.message}`);
      if (codes?.some((code, at) => code !== 'None' && !keys[at])) world.count('lost races for a head or receipt');
      throw error;
    });
    this.#committing = lagging ? { key, old: lagging.Item, untilMs: host.elapsed + world.random.below(80) } : undefined;
    world.guarantee(1, owners.length === writes.flatMap((write) => write.keys).length, `a part of ${writes} is applied`);
    if (writes.length > 0) this.#noteCommit(writes, requests);
    return output;
  }

  async #query(input) {
    const world = this.#world;
    world.check(input.ConsistentRead, 'the server sends an eventually consistent Query');
    const output = await this.#db.query(world.has.shortPages ? { ...input, Limit: Math.min(input.Limit ?? 2, 2) } : input);
    if (!this.#committing || input.TableName === 'SnowglobeSync') return output;
    const { key, old } = this.#committing;
    return { ...output, Items: output.Items.flatMap((item) => (nameOf(item) === key ? (old ?? []) : item)) };
  }

  #noteCommit(writes, requests) {
    this.#world.history.commit(writes, requests);
    for (const write of writes) this.#stream.changes.push(...write.written.map((key) => ({ key, write })));
  }

  writeDirectly(keys) {
    const world = this.#world;
    return this.#mutex.run(async () => {
      const { items } = world.history.current;
      const write = Object.assign(world.writes.draw(keys, items), { isDirect: true });
      if (write.errorsOn(items).length > 0) return;
      this.#committing = undefined;
      await this.#db.documentClient().transactWrite({ TransactItems: write.TransactItems });
      this.#noteCommit([write]);
    });
  }

  async writeTrusted(keys) {
    const world = this.#world;
    const write = world.writes.draw(keys, world.history.current.items);
    world.detail(`the server writes ${write.describe()}`);
    const isDone = await this.#succeeds((server) => server.transactWrite({ TransactItems: write.TransactItems }));
    world.check(!isDone || write.appliedAt !== undefined, `the trusted write ${write} is acknowledged, but not applied`);
  }

  #succeeds(call) {
    return this.use(({ server }) =>
      call(server).then(
        () => true,
        (error) => this.#world.detail(`the server throws ${error}`),
      ),
    );
  }

  /** Delivers up to `count` new records, after `repeated` old ones. Like Lambda, it advances only on success. */
  async deliverStream(count, repeated) {
    const stream = this.#stream;
    const end = Math.min(stream.position + count, stream.changes.length);
    const changes = stream.changes.slice(Math.max(0, stream.position - repeated), end);
    if (!(await this.#succeeds((server) => server.onStream({ Records: changes.map(recordOf) })))) return;
    stream.position = Math.max(stream.position, end);
    for (const change of changes) this.#world.history.noteLogged(change);
  }

  backUp() {
    return this.#mutex.run(async () => {
      await this.#backup?.db.close();
      this.#backup = { db: await this.#db.fork(), index: this.#world.history.now };
    });
  }

  restore() {
    const world = this.#world;
    return this.#mutex.run(async () => {
      await this.#db.close();
      this.#db = await this.#backup.db.fork();
      this.restores += 1;
      // Tokens alone must reveal a restore, unless there are direct writes. Those need a new stream, or a new epoch.
      if (world.has.followedStreams) world.count('restores with a new stream');
      else if (world.has.directWrites || world.chance(0.2)) this.#epoch = `epoch ${this.restores}`;
      this.#stream = { changes: [], position: 0 };
      this.#committing = undefined;
      world.history.restore(this.#backup.index);
      this.restartAll();
    });
  }

  /** The history must agree with the real tables. */
  async audit() {
    const world = this.#world;
    const scans = await Promise.all(
      templateOf(1).map(({ TableName }) => this.#db.documentClient().scan({ TableName, ConsistentRead: true })),
    );
    const items = byName(scans.flatMap(({ Items }) => Items));
    const expected = byName(Object.values(world.history.current.items).filter(Boolean));
    world.guarantee(
      1,
      isDeepStrictEqual(items, expected),
      `the server has ${showItems(items)}, expected ${showItems(expected)}`,
    );
    world.check(world.history.current.unlogged.length === 0, 'onStream() fails without a fault');
  }
}
