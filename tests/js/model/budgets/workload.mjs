// The workload `budgets`: isolates with a budget of bytes keep a shared store in order. See "Budgets" in docs/internals/testing.md.

import { EdgeIsolate, KILLED } from '../../shared/hosts/edge-function.mjs';
import { bytesOf } from '../deployment.mjs';
import { host } from '../host.mjs';
import { switches } from '../patches.mjs';
import { ITEM_BYTES, Items, TableName } from './items.mjs';

const MB = 2 ** 20;
const HOUR_MS = 3_600_000;
/** A step reads 4 MB and writes 4 MB. The rest is for read-ahead, the log and the reserve. */
const BUDGET_BYTES = 12 * MB;
/** Of the table and its indexes. Rewriting them takes more than two budgets. */
const DATA_BYTES = 14 * MB;
const REQUESTS = 80;
const KINDS = ['put', 'put', 'put', 'put', 'put', 'expire', 'delete', 'get'];
/** Every tenth request waits so long after its calls, as for a language model. Its isolate is not dropped meanwhile. */
const SLOW_MS = 30_000;
const TTL_SECONDS = 5;
/** Under sparse traffic, each request has a new isolate, which then idles for longer than TTL's interval. */
const SPARSE = { gapHours: [6, 23], idleMs: 10_000, writes: 16, gets: 16 };
/** The log includes the slots of the previous checkpoint, and their copies. Segments are a multiple of the data. */
const BOUNDS = { 'MB of log': 10, 'MB of reserve': 20, 'runs per tree': 20, 'copies of the data': 3 };
const BULK_BOUNDS = { 'runs per tree': 20, 'copies of the data': 5.5 };

export const BUDGET_COVERAGE = [
  'retired isolates',
  'killed requests',
  'slow requests',
  'backfills',
  'daily cleanups',
  'overdue cleanups',
  'sparse traffic',
  'warnings of outrun merges',
];

const numberAttribute = (AttributeName) => ({ AttributeName, AttributeType: 'N' });
const keyOf = (AttributeName) => [{ AttributeName, KeyType: 'HASH' }];
const nameOf = (attribute) => `by-${attribute}`;
const indexOn = (attribute) => ({
  IndexName: nameOf(attribute),
  KeySchema: keyOf(attribute),
  Projection: { ProjectionType: 'ALL' },
});

export class Budgets {
  #items;
  /** The attributes that have an index. */
  #indexed;
  #isolates = [];
  /** The isolate that serves each of the concurrent places. */
  #pool = [];
  /** How many more requests may be killed at a random byte. */
  #killsLeft = 0;
  #peaks = {};
  #sent = 0;
  /** Set while writers may outrun the merges, which `status()` must then report. */
  #mayOutrun = false;

  constructor(world) {
    const { config, has, random, seed } = world;
    this.world = world;
    has.transientErrors = has.quotas = has.smallSegments = false;
    switches.journalDivisor = 1;
    switches.segmentBytes = undefined;
    const isSustained = seed % 9 === 4 && !has.onlyCleanup && !has.onlyBulkWrites;
    const isSparse = seed % 9 === 5 && !has.onlyCleanup && !has.onlyBulkWrites;
    this.#indexed = isSustained ? ['a', 'b', 'd', 'e', 'f'] : ['a', 'b'].slice(0, random.pick([0, 1, 2, 2]));
    this.config = Object.assign(config, {
      service: config.service === 'chained' ? 'chained' : 'custom',
      supportsGetRange: true,
      maxValueBytes: undefined,
      latencyMs: random.pick([1, 10]),
      instances: isSustained ? 3 : random.pick([1, 2, 3]),
      indexes: this.#indexed.length,
      killsAnywhere: seed % 2 === 1,
      isOverdue: seed % 4 >= 2,
      isBulk: has.onlyBulkWrites || seed % 9 === 8,
      isSustained,
      hasBackfill: isSparse ? seed % 4 < 2 : seed % 3 === 0,
      sparseGapHours: isSparse ? random.pick(SPARSE.gapHours) : undefined,
    });
    this.#items = new Items(world, Math.floor(DATA_BYTES / ITEM_BYTES / (this.#trees + Number(config.hasBackfill))));
  }

  get #trees() {
    return 1 + this.#indexed.length;
  }

  async play() {
    const { world, config } = this;
    await this.#load();
    if (config.isBulk) return this.#start().invoke((db) => this.#writeInBulk(db));
    if (world.has.onlyCleanup) return this.#checkErasure();
    if (config.isSustained) return this.#writeConcurrently();
    if (config.killsAnywhere) this.#killsLeft = Number.POSITIVE_INFINITY;
    const isSparse = config.sparseGapHours !== undefined;
    const serve = () => (isSparse ? this.#visitSparsely(SPARSE.writes / 2, KINDS) : this.#serveClients(REQUESTS / 2));
    await serve();
    if (config.hasBackfill) await this.#addIndex();
    await serve();
    if (!isSparse) await this.#awaitBackgroundWork();
    await this.#checkErasure();
    world.log(`peaks: ${JSON.stringify(this.#peaks)}`);
  }

  /** Ends all isolates. */
  async stop() {
    await Promise.all(this.#isolates.splice(0).map((isolate) => isolate.end()));
    await this.world.deployment.store.settle();
  }

  #start(limits) {
    const { world } = this;
    const name = world.label().replace('w', 'isolate ');
    const { open, ...connected } = world.deployment.connect(name);
    const isolate = new EdgeIsolate({ ...connected, open: () => open({ name: 'db', seed: world.seed }) }, limits);
    this.#isolates.push(isolate);
    return Object.assign(isolate, { name });
  }

  #isolateAt(place) {
    const { world } = this;
    const previous = this.#pool[place];
    if (previous?.acceptsRequests) return previous;
    if (previous?.spentBytes >= BUDGET_BYTES) world.count('retired isolates');
    const share = this.#killsLeft > 0 && world.chance(0.5) ? world.random.next() : 2;
    this.#pool[place] = this.#start({ retiredAt: BUDGET_BYTES, killedAt: share * BUDGET_BYTES });
    return this.#pool[place];
  }

  /** Retries a request that a random kill has ended. */
  async #request(what, handler, place = this.world.random.below(this.config.instances)) {
    const { world } = this;
    const isolate = this.#isolateAt(place);
    const before = isolate.spentBytes;
    world.log(`${isolate.name}, after ${before} bytes: ${what}`);
    const timer = host.schedule(() => world.report(`${what} has had no response for ten minutes`), 600_000);
    const result = await isolate.invoke((db) => this.#handle(db, handler)).finally(() => clearTimeout(timer));
    this.#note('MB during a request', (isolate.spentBytes - before) / MB);
    if (result !== KILLED) return result;
    world.check(isolate.killedAt < BUDGET_BYTES, `killed: ${what}, which began after ${before} bytes of ${isolate.name}`);
    world.count('killed requests');
    this.#killsLeft -= 1;
    return this.#request(what, handler);
  }

  async #handle(db, handler) {
    const result = await handler(db);
    const { store } = this.world.deployment;
    const stored = (kind) => bytesOf(store.keys(`db/${kind}/`).map((key) => store.values.get(key)));
    const { runs } = await db.storageStats();
    if (!(await this.#hasWarning(db))) {
      this.#note('runs per tree', runs / this.#trees);
      this.#note('copies of the data', stored('segment') / DATA_BYTES);
    }
    this.#note('MB of log', stored('slot') / MB);
    this.#note('MB of reserve', stored('reserve') / MB);
    return result;
  }

  /** Whether `status()` reports that merges are behind. Ordinary writes must not cause that. */
  async #hasWarning(db) {
    const { world } = this;
    if (this.config.isBulk) return false;
    const warning = (await db.status()).problems.find(({ message }) => message.startsWith('Merges are'));
    if (warning === undefined) return false;
    world.check(this.#mayOutrun, `a warning under ordinary writes: ${warning.message}`);
    world.count('warnings of outrun merges');
    return true;
  }

  get #bounds() {
    const { isBulk, isSustained } = this.config;
    return isBulk ? BULK_BOUNDS : { ...BOUNDS, ...(isSustained && BULK_BOUNDS) };
  }

  #note(measure, exact) {
    const value = Number(exact.toFixed(1));
    this.#peaks[measure] = Math.max(this.#peaks[measure] ?? 0, value);
    if (value > this.#bounds[measure]) this.world.fail(`unbounded: the store has ${value} ${measure}`);
  }

  /** A script without a budget creates the table. */
  async #load() {
    const [items, indexed] = [this.#items, this.#indexed];
    this.world.log('load');
    await this.#start().invoke(async (db) => {
      await db.createTable({
        TableName,
        BillingMode: 'PAY_PER_REQUEST',
        AttributeDefinitions: ['id', ...indexed].map(numberAttribute),
        KeySchema: keyOf('id'),
        ...(indexed.length > 0 && { GlobalSecondaryIndexes: indexed.map(indexOn) }),
      });
      await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
      await Promise.all(items.ids.map((id) => items.put(db, id)));
      await db.compact();
      await db.close();
    });
  }

  /** Each commit is so large that its checkpoint merges nothing. */
  async #writeInBulk(db) {
    const [{ world }, items] = [this, this.#items];
    const length = Math.ceil((5 * MB) / ITEM_BYTES / this.#trees);
    const put = () => items.put(db, world.random.pick(items.ids));
    for (let commit = 0; commit < 18; commit += 1) {
      world.log('write in bulk');
      await this.#handle(db, () => Promise.all(Array.from({ length }, put)));
    }
    await items.audit(db, this.#indexed.map(nameOf));
  }

  /** Each isolate overwrites 100 KB per request, without a pause. Six trees multiply that beyond what their steps merge. */
  async #writeConcurrently() {
    const [{ world, config }, items] = [this, this.#items];
    let left = 1.5 * REQUESTS;
    const write = (db) => Promise.all(Array.from({ length: 6 }, () => items.put(db, world.random.pick(items.ids))));
    const writer = async (_, place) => {
      while (left-- > 0) await this.#request('overwrite', write, place);
    };
    this.#mayOutrun = true;
    await Promise.all(Array.from({ length: config.instances }, writer));
    await this.stop();
    world.log(`peaks without a warning: ${JSON.stringify(this.#peaks)}`);
    await this.#start().invoke(async (db) => {
      await db.compact();
      this.#mayOutrun = false;
      await this.#handle(db, () => items.audit(db, this.#indexed.map(nameOf)));
    });
  }

  async #serveClients(requests) {
    const { random } = this.world;
    const slow = [];
    let left = requests;
    const client = async () => {
      while (left-- > 0) {
        const isSlow = ++this.#sent % 10 === 0;
        const kind = random.pick(KINDS);
        const response = this.#sendRandom(kind, random.pick([1, 4, 8]), isSlow);
        // Further requests reach its isolate meanwhile.
        if (isSlow) slow.push(response.catch((error) => this.world.report(error.message)));
        else await response;
        await host.sleep(random.next() * random.pick([0, 100, 1_000]));
      }
    };
    await Promise.all(Array.from({ length: this.config.instances + random.below(2) }, client));
    await Promise.all(slow);
  }

  #sendRandom(kind, length, isSlow) {
    const items = this.#items;
    const ids = Array.from({ length }, () => this.world.random.pick(items.ids));
    const send = (db, id) => (kind === 'expire' ? items.put(db, id, TTL_SECONDS) : items[kind](db, id));
    if (isSlow) this.world.count('slow requests');
    return this.#request(`${isSlow ? 'slow ' : ''}${kind} ${ids}`, async (db) => {
      await Promise.all(ids.map((id) => send(db, id)));
      if (isSlow) await host.sleep(SLOW_MS);
    });
  }

  async #addIndex() {
    this.#indexed.push('c');
    await this.#request('add an index', async (db) => {
      const { Table } = await db.describeTable({ TableName });
      // A killed attempt may have been committed.
      if (Table.GlobalSecondaryIndexes?.length === this.#indexed.length) return;
      await db.updateTable({
        TableName,
        AttributeDefinitions: [numberAttribute('c')],
        GlobalSecondaryIndexUpdates: [{ Create: indexOn('c') }],
      });
    });
    this.world.count('backfills');
  }

  /** Keeps isolates running until the backfill has ended, and TTL has had several sweeps. */
  async #awaitBackgroundWork() {
    for (let polls = 0, sweeps = 0; sweeps < 5; polls += 1) {
      this.world.check(polls < 40, 'the backfill does not end');
      const { Table } = await this.#request('describe the table', (db) => db.describeTable({ TableName }));
      if ((Table.GlobalSecondaryIndexes ?? []).every(({ IndexStatus }) => IndexStatus === 'ACTIVE')) {
        sweeps += 1;
        this.#killsLeft = 0;
      }
      await host.sleep(6_000);
    }
  }

  /** Each isolate serves one get, and is dropped with its response. The first one is slow, unless a canary needs single steps. */
  async #visit(count, intervalMs) {
    for (let visit = 0; visit < count; visit += 1) {
      host.moveClock(intervalMs);
      await this.#sendRandom('get', 1, visit === 0 && !this.world.has.onlyCleanup);
      await this.stop();
    }
  }

  async #visitSparsely(count, kinds) {
    const { random } = this.world;
    for (let visit = 0; visit < count; visit += 1) {
      await this.stop();
      host.moveClock(this.config.sparseGapHours * HOUR_MS);
      await this.#sendRandom(random.pick(kinds), random.pick([1, 4, 8]), ++this.#sent % 10 === 0);
      await host.sleep(SPARSE.idleMs);
    }
    await this.stop();
  }

  async #checkErasure() {
    const [{ world, config }, items] = [this, this.#items];
    await this.#deleteShare();
    await this.stop();
    const before = items.storedLabels();
    if (config.sparseGapHours !== undefined) {
      // Cleanups may have starved the backfill and TTL until now. All three must end once the writes have.
      this.#killsLeft = 0;
      await this.#visitSparsely(SPARSE.gets, ['get']);
      world.count('sparse traffic');
    } else if (config.isOverdue) {
      await this.#visit(1, 24 * HOUR_MS);
      await this.#visit(16, 1_000);
      world.count('overdue cleanups');
    } else {
      // Each may delay the cleanup by an hour.
      this.#killsLeft = config.killsAnywhere ? 2 : 0;
      await this.#visit(3, 5 * HOUR_MS);
      await this.#visit(17, HOUR_MS / 2);
      world.count('daily cleanups');
    }
    // The audit's instance has no budget, and would complete the cleanup.
    const after = items.storedLabels();
    world.log('audit');
    const live = await this.#start().invoke((db) => items.audit(db, this.#indexed.map(nameOf)));
    world.check(
      live.every(({ expires }) => expires === undefined),
      'TTL has left expired items',
    );
    for (const { label } of live) for (const stored of [before, after]) stored.delete(label);
    world.check(before.size > 0, 'the store had nothing to erase');
    world.check(after.size === 0, `not erased: ${after.size} of ${before.size} obsolete versions`);
  }

  /** Less than 3 % of a large tree may stay for 30 days, so a tenth is deleted. */
  async #deleteShare() {
    const items = this.#items;
    const left = items.ids.filter((id) => id % 10 === 0);
    while (left.length > 0) {
      const ids = left.splice(0, 8);
      await this.#request(`delete ${ids}`, (db) => Promise.all(ids.map((id) => items.delete(db, id))));
    }
  }
}
