// Live queries and subscriptions. What they deliver must survive a crash, and at an audit they must have caught up.

import { sameItems } from './contents.mjs';
import { host } from './host.mjs';
import { KeyedQueries, reportFailure } from './live-queries.mjs';
import { tick } from './register.mjs';

/** Starts those observers of a process that are not running. */
export function observe(world, instance) {
  const { has } = world;
  instance.observers = instance.observers.filter((observer) => !observer.hasEnded);
  for (const observer of instance.observers.filter((one) => one instanceof KeyedQueries)) {
    if (instance.isAlive && instance.databases.has(observer.region)) instance.run(() => observer.resume());
  }
  for (const table of world.tables.filter(({ isObserved, isAdministered }) => isObserved || isAdministered)) {
    for (const region of table.regions.filter((name) => instance.databases.has(name))) {
      const isNamed = has.namedSubscriptions && table.handled && region === table.home;
      const whole = table.isObserved ? [has.live && LiveScan, has.subscriptions && Subscriber, isNamed && NamedSubscriber] : [];
      for (const Observer of [...whole, has.live && KeyedQueries].filter(Boolean)) {
        const isRunning = instance.observers.some(
          (one) => one instanceof Observer && one.table === table && one.region === region,
        );
        // The previous observer may have made the storage call at which the process crashes.
        if (!isRunning && instance.isAlive)
          instance.run(() => instance.observers.push(new Observer(world, instance, table, region)));
      }
    }
  }
}

class LiveScan {
  hasEnded = false;
  #world;
  #items;

  constructor(world, instance, table, region) {
    this.#world = world;
    this.table = table;
    this.region = region;
    const seen = new WeakSet();
    const update = ({ Items }) => {
      if (!instance.isAlive) return;
      this.#items = Items;
      for (const item of Items.filter((one) => !seen.has(one))) {
        seen.add(item);
        guarded(world, () => table.observeLive(region, item));
      }
    };
    instance.doc(region).live({ TableName: table.name }, update, (error) => {
      this.hasEnded = true;
      void reportFailure(world, instance, error);
    });
  }

  compare(items) {
    sameItems(this.#world, `a live query of ${this.table.name} in ${this.region}`, this.#items ?? [], items);
  }
}

/** `failed` gets the error of a subscription that cannot start. A handle that is opening reports it through `drained()`. */
function subscribe(world, instance, region, args, failed) {
  try {
    const subscription = instance.db(region).streams.subscribe(...args);
    instance.opening
      ?.then(() => subscription.isClosed && subscription.drained())
      .catch((error) => instance.isAlive && guarded(world, () => failed(error)));
    return subscription;
  } catch (error) {
    return failed(error);
  }
}

/** Reads the current stream from its beginning. */
class Subscriber {
  #world;
  #instance;
  #subscription;
  #arn;
  /** The sequence numbers that were delivered, and the last one for each item. */
  #delivered = new Set();
  #last = new Map();

  constructor(world, instance, table, region) {
    this.#world = world;
    this.#instance = instance;
    this.table = table;
    this.region = region;
    const handler = ({ Records }) => {
      if (instance.isAlive) for (const record of Records) guarded(world, () => this.#take(record));
    };
    const options = { startingPosition: 'TRIM_HORIZON', batchSize: world.random.pick([3, 100]) };
    this.#subscription = subscribe(world, instance, region, [table.name, handler, options], (error) => {
      this.#subscription = undefined;
      if (!/has no stream/.test(error.message) && !instance.needsReopening) throw error;
    });
  }

  get hasEnded() {
    return this.#subscription === undefined;
  }

  #take(record) {
    this.#arn = record.eventSourceARN;
    const { id, before, after, number } = this.table.observeRecord('a subscription', this.region, this.#arn, record);
    const isNext = !this.#delivered.has(number) && (!this.#last.has(id) || this.#last.get(id) === before);
    this.#world.check(isNext, `a subscription got ${id} ${before} to ${after} after ${this.#last.get(id)}`);
    this.#delivered.add(number);
    this.#last.set(id, after);
  }

  async audit({ streams }) {
    if (this.#subscription === undefined) return;
    await this.#instance.must('drained', () => this.#subscription.drained());
    const stream = streams.find(({ arn }) => arn === this.#arn);
    const missed = stream?.changes.find(({ number }) => !this.#delivered.has(number));
    this.#world.check(missed === undefined, `a subscription to ${this.#arn} missed ${JSON.stringify(missed)}`);
    // The next one reads the current stream.
    if (stream?.isEnabled) return;
    this.#instance.run(() => this.#subscription.close());
    this.#subscription = undefined;
  }
}

/** Continues where the last process stopped. Its handler is slow, and sometimes fails. */
class NamedSubscriber {
  hasEnded = false;
  #world;
  #instance;
  #subscription;

  constructor(world, instance, table, region) {
    this.#world = world;
    this.#instance = instance;
    this.table = table;
    this.region = region;
    const handler = async ({ Records }) => {
      if (world.chance(0.5)) await host.sleep(world.random.next() * 50);
      if (world.chance(0.1)) throw new Error('the handler fails');
      if (instance.isAlive) for (const record of Records) noteHandled(world, table, record);
    };
    const batchSize = world.has.manyItems ? 500 : world.random.pick([2, 100]);
    const onGap = () => guarded(world, () => world.check(table.hasExpiredHistory, `${table.name} has a gap within a day`));
    const options = { name: 'worker', batchSize, bisectBatchOnFunctionError: world.chance(0.5), onGap };
    this.#subscription = subscribe(world, instance, region, [table.name, handler, options], (error) => {
      this.hasEnded = table.hasExpiredHistory && /has no stream/.test(error.message);
      if (!this.hasEnded && !instance.needsReopening) throw error;
    });
  }

  async audit({ streams }) {
    if (this.hasEnded) return;
    await this.#instance.must('drained', () => this.#subscription.drained());
    await this.#world.flush(this.#instance);
    auditHandled(this.#world, this.table, streams);
  }
}

/** Takes in a record from a handler whose position is stored: a named subscription, or `onStream()`. */
export function noteHandled(world, table, record) {
  guarded(world, () => {
    const arn = record.eventSourceARN;
    const key = keyOf(arn, table.observeRecord('the stream handler', table.home, arn, record));
    const { handled } = table;
    world.check(!handled.get(key)?.isStored, `the stream handler got ${key} again, after its position was stored`);
    handled.set(key, { first: handled.get(key)?.first ?? tick(), isStored: false, mayRepeat: false });
  });
}

/** An engine that is freed during a commit can lose the latest positions, as a crash does. But its subscriptions continue without a repeat. */
export function noteLostPositions(world) {
  world.detail('positions may be lost');
  for (const { handled } of world.tables)
    for (const delivery of handled?.values() ?? []) delivery.mayRepeat = !delivery.isStored;
}

/** That handler has got every record, in order for each item. */
export function auditHandled(world, table, streams) {
  const last = new Map();
  for (const { arn, changes } of streams) {
    for (const change of changes) {
      const key = keyOf(arn, change);
      const delivery = table.handled.get(key);
      world.check(delivery !== undefined, `the stream handler missed ${key}`);
      world.check(!(delivery.first < last.get(change.id)), `the stream handler got ${key} out of order`);
      last.set(change.id, delivery.first);
      delivery.isStored = !delivery.mayRepeat;
    }
  }
}

/** With relaxed durability, a crash can give a sequence number to another change. */
const keyOf = (arn, { number, id, before, after }) => `${id} ${before} to ${after} (${number} of ${arn})`;

/** A failed check must not look like a failed handler to the package. */
function guarded(world, work) {
  try {
    work();
  } catch (error) {
    world.report(error.message, error);
  }
}
