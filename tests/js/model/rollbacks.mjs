// A chained store loses its latest writes while lazy handles use it, as PostgreSQL does in a failover. Only those writes may be missing.

import { isDeepStrictEqual } from 'node:util';
import { ID_TABLE } from '../../support/storage.mjs';
import { Process } from '../shared/hosts/compute.mjs';
import { host } from './host.mjs';

const { TableName } = ID_TABLE;
const STREAM = { StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };
const COUNTER = -1;
const VALUE_BYTES_MAX = 4_000;
/** The kind of write after which the failover happens, and how many writes it loses. A part is that of a long slot. */
const FAILOVERS = ['slot', 'part', 'segment', 'root', 'head', 'draft'].flatMap((kind) => [0, 1, 3].map((lost) => [kind, lost]));

class Client {
  /** The storage events that report a rollback. */
  reports = 0;

  constructor(world, name, options) {
    const { storage } = world.deployment.connect(name, true, { service: 'chained', maxValueBytes: VALUE_BYTES_MAX });
    this.host = world.deployment.newHost();
    this.db = world.deployment.constructor.entry.Snowglobe.lazy({ ...options, storage });
    this.db.on('storage', ({ reason }) => (this.reports += Number(reason === 'taken')));
    this.doc = this.db.documentClient();
  }

  call(request) {
    return this.host.invoke(() => request(this.doc, this.db));
  }

  /** Adds an item, and counts it. */
  add(id, padding) {
    const Put = { TableName, Item: { id, padding }, ConditionExpression: 'attribute_not_exists(id)' };
    const Update = {
      TableName,
      Key: { id: COUNTER },
      UpdateExpression: 'ADD n :one',
      ExpressionAttributeValues: { ':one': 1 },
    };
    return this.call((doc) => doc.transactWrite({ TransactItems: [{ Put }, { Update }] }));
  }

  async contents() {
    const { Items } = await this.call((doc) => doc.scan({ TableName, ConsistentRead: true, ProjectionExpression: 'id, n' }));
    const ids = Items.map(({ id }) => id).filter((id) => id !== COUNTER);
    return { ids: ids.sort((a, b) => a - b), count: Items.find(({ id }) => id === COUNTER)?.n };
  }

  observe() {
    return this.call(async (_, db) => {
      const onItem = ({ Item }) => (this.liveCount = Number(Item?.n.N));
      db.live({ TableName, Key: { id: { N: `${COUNTER}` } } }, onItem, (error) => (this.liveCount = error));
    });
  }

  /** `streamed` has the delivered items, and `distinct` those with an `eventID` that the handler had not seen. */
  async subscribe(options) {
    const [seen, streamed, distinct] = [new Set(), new Set(), new Set()];
    const handler = ({ Records }) => {
      for (const { eventID, dynamodb } of Records) {
        const id = Number(dynamodb.Keys.id.N);
        streamed.add(id);
        if (!seen.has(eventID)) distinct.add(id);
        seen.add(eventID);
      }
    };
    const subscription = await this.call(async (_, db) => db.streams.subscribe(TableName, handler, options));
    await subscription.drained();
    return { streamed, distinct, subscription };
  }

  close() {
    return this.call((_, db) => db.close());
  }
}

class Rollbacks {
  /** The ids that must be stored, and those that must not. */
  #kept = new Set();
  #absent = new Set();
  #lastId = 0;
  /** An unnamed subscription, and a named one that starts just before each failover. */
  #subscribers = {};

  constructor(world) {
    const { random, deployment } = world;
    this.world = world;
    this.store = deployment.store;
    this.isObserved = deployment.newHost().constructor === Process && world.chance(0.5);
    this.options = {
      name: 'restored',
      template: { ...ID_TABLE, ...(this.isObserved && STREAM) },
      compression: false,
      cacheBytes: random.pick([0, undefined]),
      ...(world.chance(0.3) && { encryptionKey: world.newKey() }),
    };
    this.clients = [1, 2, 3].map((number) => new Client(world, `client ${number}`, this.options));
  }

  async #add(client, isLong = false) {
    const write = { id: ++this.#lastId, client, sentAt: host.elapsed };
    write.error = await client.add(write.id, 'x'.repeat(isLong ? 2 * VALUE_BYTES_MAX : 0)).then(
      () => undefined,
      (error) => error,
    );
    if (write.error?.name === 'ServiceUnavailable') this.#absent.add(write.id);
    return { ...write, endedAt: host.elapsed };
  }

  async #mustAdd(client) {
    const { id, error } = await this.#add(client);
    this.world.check(error === undefined, `rollback: a later write fails with ${error}`);
    this.#kept.add(id);
  }

  #compact(client) {
    return client.call((_, db) => db.compact());
  }

  async begin() {
    for (const client of this.clients) await this.#mustAdd(client);
    if (!this.isObserved) return;
    await this.clients[0].observe();
    await this.#subscribe('unnamed');
  }

  async #subscribe(kind, options) {
    this.#subscribers[kind]?.subscription.close();
    this.#subscribers[kind] = { ...(await this.clients[0].subscribe(options)), after: this.#lastId };
  }

  async failOver(kind, lostWrites) {
    const { world, store, clients } = this;
    world.log(`a failover after a write of a ${kind} loses ${lostWrites} writes`);
    const reports = clients.map((client) => client.reports);
    let failover;
    let [skipped, hasSegment] = [world.random.below(kind === 'segment' ? 4 : 2), false];
    let isArmed = false;
    store.keepUndo(([key]) => {
      if (!isArmed) return;
      const written = /\/slot\/\w+-\w+-/.test(key) ? 'part' : key.split('/')[1];
      const isRoot = written === 'slot' && hasSegment;
      hasSegment = written === 'segment' || (hasSegment && !isRoot);
      if (failover !== undefined || (isRoot ? 'root' : written) !== kind || skipped-- > 0) return;
      failover = { at: host.elapsed, lostFrom: store.rollBack(lostWrites) };
      // Stream records are numbered by the millisecond, and a real failover takes longer than that.
      host.moveClock(1);
      // Only streams depend on the new identity. Items are also safe in a data-only restore, which keeps the server.
      if (!world.has.sameServer && (this.isObserved || lostWrites === 0)) store.server += 1;
    });
    if (this.isObserved) await this.#subscribe('named', { name: `${kind} ${lostWrites}`, exclusive: false });
    isArmed = true;
    const writes = [];
    const work = async (client, at) => {
      // The others may be idle, so that the lost slots are not taken again at once.
      for (let step = 0; failover === undefined && (at === 0 || step < 2); step += 1) {
        writes.push(await this.#add(client, kind === 'part'));
        if (at === 0 && kind !== 'slot' && kind !== 'part')
          await this.#compact(client).catch((error) => writes.push({ error }));
      }
    };
    const first = world.random.below(clients.length);
    await Promise.all(clients.map((_, at) => work(clients[(first + at) % clients.length], at)));
    // A client may write more than another has lost, before that one notices.
    await store.settle();
    for (let left = world.random.pick([0, 3]); left > 0; left -= 1) writes.push(await this.#add(clients[(first + 1) % 3]));
    for (const { id, error, sentAt, endedAt } of writes) {
      world.check(error === undefined || lostWrites > 0, `rollback: a failover without a loss causes ${error}`);
      if (error === undefined && (endedAt < failover.lostFrom || sentAt > failover.at)) this.#kept.add(id);
    }
    // The first call of each may be the one that finds the rollback.
    for (const client of clients) await client.contents().catch((error) => lostWrites > 0 || world.fail(`rollback: ${error}`));
    const ids = await this.check();
    for (const { id, client, error } of writes.filter(({ id }) => id !== undefined && !ids.includes(id))) {
      const isReported = client.reports > reports[clients.indexOf(client)];
      world.check(error !== undefined || isReported, `rollback: the loss of the item ${id} is not reported`);
      if (error === undefined) world.count('lost commits');
      this.#absent.add(id);
    }
    for (const id of ids) this.#kept.add(id);
  }

  /** Every client continues, and sees what a new instance does. Returns the ids. */
  async check() {
    const { world, clients } = this;
    for (const client of clients) await this.#mustAdd(client);
    const reader = new Client(world, 'new client', this.options);
    const found = await reader.contents().catch((error) => world.fail(`rollback: a new instance fails with ${error}`));
    const problems = await reader.call((_, db) => db.verify());
    await reader.close();
    const wrong = [[...this.#kept].filter((id) => !found.ids.includes(id)), found.ids.filter((id) => this.#absent.has(id))];
    world.check(wrong.flat().length === 0, `rollback: the items [${wrong[0]}] are lost, and [${wrong[1]}] have appeared`);
    world.check(found.count === found.ids.length, `rollback: ${found.ids.length} items are counted as ${found.count}`);
    world.check(problems.length === 0, `rollback: verify() finds ${JSON.stringify(problems)}`);
    for (const client of clients) world.check(isDeepStrictEqual(await client.contents(), found), 'rollback: a client differs');
    if (!this.isObserved) return found.ids;
    await host.sleep(3_000);
    for (const [kind, { streamed, distinct, after }] of Object.entries(this.#subscribers)) {
      const missed = found.ids.filter((id) => id > after && !streamed.has(id));
      world.check(missed.length === 0, `rollback: the ${kind} subscription has missed the items ${missed}`);
      const reused = found.ids.filter((id) => id > after && !distinct.has(id));
      // The manual exempts a write that is in flight during a data-only restore.
      world.check(
        reused.length === 0 || world.has.sameServer,
        `rollback: the records of the items ${reused} have the IDs of lost ones`,
      );
    }
    const [{ liveCount }] = clients;
    world.check(liveCount === found.count, `rollback: a live query shows ${liveCount} instead of ${found.count}`);
    return found.ids;
  }

  /** An instance of an earlier release resends the creation of a slot, which arrives after checkpoints have deleted it. */
  async recreateSlot() {
    const [idle, busy] = this.clients.slice(1);
    this.world.log('a late request recreates a slot');
    this.#subscribers.named?.subscription.close();
    delete this.#subscribers.named;
    // Without other writers, its next write reads nothing first.
    for (let write = 0; write < 3; write += 1) await this.#mustAdd(idle).then(() => host.sleep(200));
    const key = this.store.keys('restored/slot/').at(-1);
    const value = this.store.values.get(key);
    const { travelMs } = this.store;
    this.store.travelMs = () => 1;
    while (this.store.values.has(key)) await this.#compact(busy);
    this.store.set(key, value);
    await this.#mustAdd(idle);
    this.store.travelMs = travelMs;
    await this.check();
  }

  /** A deletion is final, even if it looks like a rollback while it runs. */
  async delete() {
    const { world, clients } = this;
    world.log('another process deletes the database');
    const { storage } = world.deployment.connect('deleter', true, { service: 'chained' });
    let isDeleted = false;
    const writing = clients.map(async (client) => {
      while (!isDeleted && (await this.#add(client)).error === undefined);
    });
    await world.deployment.constructor.entry.Snowglobe.delete({ name: 'restored', storage });
    isDeleted = true;
    await Promise.all(writing);
    for (const client of [...clients, ...clients]) {
      const { error } = await this.#add(client);
      world.check(error !== undefined, 'rollback: a deleted database accepts a write');
    }
    for (const client of clients) await client.close().catch(() => {});
    world.check(!this.store.values.has('restored/head/00000000'), 'rollback: a deleted database was created again');
    if (this.store.keys('restored/head/').length === 0) return;
    // A checkpoint has stored its pointer after the deletion had listed the keys.
    const successor = new Client(world, 'new client', this.options);
    world.check((await successor.contents()).ids.length === 0, 'rollback: the items of a deleted database have returned');
    await successor.close();
  }
}

export async function checkRollbacks(world, count = FAILOVERS.length) {
  // Only the adapters of R2 and S3 retry those.
  world.has.transientErrors = false;
  const rollbacks = new Rollbacks(world);
  await rollbacks.begin();
  const left = [...FAILOVERS];
  while (left.length > FAILOVERS.length - count)
    await rollbacks.failOver(...left.splice(world.random.below(left.length), 1)[0]);
  rollbacks.store.keepUndo(undefined);
  await rollbacks.recreateSlot();
  await rollbacks.delete();
}
