// The reference model of one database. It shares no logic with the package, or with the steps in application.mjs.

import { TTL_ATTRIBUTES } from './releases.mjs';

const emptyTable = (key) => ({ key, indexes: {}, items: {} });

/** Each gets the table, the step, the items that it reaches, and all tables. */
const EFFECTS = {
  removeTable: (_table, step, _items, tables) => delete tables[step.table],
  redefineTable: (table, step, _items, tables) => table.key < step.key && delete tables[step.table],
  moveTable(_table, step, items, tables) {
    tables[step.to] ??= emptyTable(step.key);
    for (const item of items) tables[step.to].items[item.id] = { ...item };
    if (!step.isPartial) delete tables[step.table];
  },
  removeIndex: ({ indexes }, { index }) => delete indexes[index],
  redefineIndex: ({ indexes }, { index, key }) => indexes[index] < key && delete indexes[index],
  removeTtl: (table, { attribute, now }) =>
    table.ttl === attribute && Object.assign(table, { ttl: undefined, ttlChangedAt: now }),
  rewrite(_table, { mark, runsOnce }, items) {
    for (const item of items) if (runsOnce || !item[mark]) Object.assign(item, { amount: item.amount + 1, [mark]: 1 });
  },
  extend(_table, { mark, seconds, runsOnce }, items) {
    for (const item of items.filter((one) => one.expires && (runsOnce || !one[mark]))) {
      for (const name of TTL_ATTRIBUTES) item[name] += seconds;
      item[mark] = 1;
    }
  },
  exempt(_table, _step, items) {
    for (const item of items) if (item.isAccepted) for (const name of TTL_ATTRIBUTES) delete item[name];
  },
};

export class Reference {
  version = 0;
  /** The highest version whose upgrade has stored a change. */
  target = 0;
  /** By name: `{ key, indexes, ttl, ttlChangedAt, isTemplateTtl, isPaused, items }`, with the items by id. */
  tables = {};
  /** The names of the tables that came from an archive, and have had no TTL since. */
  restored = [];
  /** Whether an attempt has failed while items had expired. A kept engine then retries, even if the attempt has removed them. */
  mayRetry = false;
  /** Whether an atomic attempt has been undone since the last complete upgrade. */
  wasUndone = false;
  /** The tables whose sweepers ran or probed in the last opening. Only those have set an alarm. */
  watched = [];
  /** The releases that are open with the stored version, and share one sweeper. */
  #sweeping = [];
  #world;

  /** `world.now` is the start of the tick in epoch seconds, and `world.count()` records a rare state. */
  constructor(world) {
    this.#world = world;
  }

  #copy(world = this.#world) {
    return Object.assign(new Reference(world), structuredClone({ ...this }));
  }

  /** What a restore of its present state yields. */
  backup(isArchive) {
    const copy = this.#copy();
    for (const table of Object.values(copy.tables)) {
      Object.assign(table, { isTemplateTtl: true, isPaused: false });
      if (isArchive) Object.assign(table, { ttl: undefined, archivedTtl: table.ttl, wasRestored: true });
    }
    if (isArchive) copy.restored = Object.keys(copy.tables);
    return copy;
  }

  /** The tables of the fork of a script that declares the stored TTLs, once it has swept. */
  forkedTables() {
    const copy = this.#copy();
    copy.#sweeping = [this];
    copy.#sweep();
    return copy.tables;
  }

  get isIncomplete() {
    return this.target > this.version;
  }

  /** An opening without `version`. A database without one has no items. */
  loadUnversioned() {
    this.watched = [];
  }

  closeAll() {
    this.#sweeping = [];
  }

  stateUnder({ version }) {
    if (this.target > version) return 'newer';
    return this.version === version ? 'current' : 'pending';
  }

  /** The names of the tables whose TTL is on, and not paused by the templates of these releases. */
  running(...releases) {
    return Object.keys(this.tables).filter((name) => {
      const { ttl, isTemplateTtl, isPaused } = this.tables[name];
      const declared = releases.flatMap(({ tables }) => tables[name] ?? []);
      if (ttl === undefined || !isTemplateTtl) return ttl !== undefined;
      return declared.length === 0 ? !isPaused : declared.some((table) => table.ttl === ttl);
    });
  }

  /** The items of these tables that have expired by the TTL attributes in `definitions`. */
  expired(names = Object.keys(this.tables), definitions = this.tables) {
    return names.flatMap((name) =>
      Object.values(this.tables[name]?.items ?? {}).filter((item) => item[definitions[name]?.ttl] < this.#world.now),
    );
  }

  /** Whether a table has expired items that the open releases must keep. */
  get holdsExpired() {
    return this.expired().length > this.expired(this.running(...this.#sweeping)).length;
  }

  #hasOtherKey({ tables }) {
    return Object.entries(tables).some(([name, { key }]) => name in this.tables && this.tables[name].key !== key);
  }

  /** Whether a primary key would fail the turn's opening, if its upgrade did not throw. */
  failsForKey(turn) {
    const state = this.stateUnder(turn.release);
    if (state !== 'pending') return state === 'current' && this.#hasOtherKey(turn.release);
    const copy = this.#copy({ now: this.#world.now, count() {} });
    copy.attempt({ ...turn, isAtomic: true, failsAt: undefined });
    return copy.version === this.version;
  }

  /** An opening or a wake, without an upgrade. With `sharesSweeper`, it joins the releases that are open. */
  load(release, sharesSweeper = false) {
    const state = this.stateUnder(release);
    if (state === 'newer')
      this.#world.count(this.version < this.target ? 'rollbacks of a partial upgrade' : 'rollbacks of a complete upgrade');
    else this.#applyTemplate(release, state === 'current');
    this.watched = this.running(release);
    this.#sweeping = state === 'current' ? [...(sharesSweeper ? this.#sweeping : []), release] : [];
    if (state !== 'current') return;
    for (const [name, table] of Object.entries(this.tables)) {
      const isPaused = table.ttl !== undefined && !this.watched.includes(name);
      const isDue = this.expired([name]).length > 0;
      if (table.isPaused && !isPaused && isDue) this.#world.count('paused TTLs that resume');
      if (isPaused && this.running(...this.#sweeping).includes(name)) this.#world.count('TTLs that another handle runs');
      table.isPaused = isPaused;
    }
    this.#sweep();
    if (this.holdsExpired) this.#world.count('expired items kept by a template');
  }

  #applyTemplate(release, mayEnableTtl) {
    for (const [name, { key, indexes, ttl }] of Object.entries(release.tables)) {
      if (!(name in this.tables)) this.restored = this.restored.filter((other) => other !== name);
      this.tables[name] ??= emptyTable(key);
      const table = this.tables[name];
      if (table.key !== key) continue;
      table.indexes = { ...indexes, ...table.indexes };
      if (!mayEnableTtl || ttl === undefined || table.ttl !== undefined) continue;
      if (this.restored.includes(name)) this.#world.count('TTLs left off after a restore');
      else if (table.ttlChangedAt === this.#world.now) this.#world.count('TTLs postponed by the hourly limit');
      else {
        if (table.wasRestored) this.#world.count('TTLs that a template enables after a restore');
        this.enableTtl(name, ttl, true);
      }
    }
  }

  enableTtl(name, ttl, isTemplateTtl = false) {
    Object.assign(this.tables[name], { ttl, ttlChangedAt: this.#world.now, isTemplateTtl, isPaused: false });
    this.restored = this.restored.filter((other) => other !== name);
  }

  /** One call of `upgrade`. */
  attempt({ release, failsAt, forgetsKeys, isAtomic, runsOnce }) {
    this.load(release);
    const base = structuredClone({ tables: this.tables, target: this.target });
    const due = this.expired();
    const endangered = this.expired(undefined, release.tables).filter((item) => !due.includes(item));
    const pending = release.steps.filter(({ version }) => version > this.version);
    const [isResumed, isOverdue] = [this.isIncomplete, this.expired(this.watched).length > 0];
    let hasChanged = false;
    for (const [at, step] of pending.slice(0, failsAt).entries()) {
      if (forgetsKeys && step.kind === 'redefineTable') continue;
      if (!this.#apply({ ...step, runsOnce, isPartial: at + 1 === failsAt, now: this.#world.now })) continue;
      this.target = release.version;
      hasChanged = true;
      this.#world.count(step.kind);
    }
    const hasFailed = failsAt !== undefined || this.#hasOtherKey(release);
    this.mayRetry = hasFailed && (this.mayRetry || isOverdue);
    if (hasFailed) {
      if (failsAt === undefined) this.#world.count('upgrades that a key fails');
      else if (isAtomic && hasChanged) this.#world.count('failures that are undone');
      else this.#world.count(this.target < release.version ? 'failures before any change' : 'failures halfway');
      if (isAtomic) Object.assign(this, base);
      this.wasUndone ||= isAtomic && hasChanged;
      return;
    }
    if (isResumed) this.#world.count(isAtomic ? 'atomic upgrades of partly converted data' : 'resumed upgrades');
    if (this.wasUndone && runsOnce) this.#world.count('retries of steps that are not idempotent');
    if (release.version > this.version + 1) this.#world.count(this.version === 0 ? 'late creations' : 'skipped versions');
    this.version = this.target = release.version;
    this.wasUndone = false;
    this.load(release);
    const survives = ({ id }) => this.watched.some((name) => id in this.tables[name].items);
    if (due.some(survives)) this.#world.count('expired items saved by an upgrade');
    if (endangered.some(survives)) this.#world.count('items saved from a new TTL');
  }

  /** Returns whether the step has changed anything. */
  #apply(step) {
    const table = this.tables[step.table];
    if (table === undefined) return false;
    const before = JSON.stringify(this.tables);
    const items = Object.values(table.items).filter(({ id }) => !step.isPartial || id % 2 === 0);
    EFFECTS[step.kind](table, step, items, this.tables);
    // A put is a change even if an earlier attempt has stored the same item.
    return JSON.stringify(this.tables) !== before || (step.kind === 'moveTable' && items.length > 0);
  }

  /** The requests of a repair, or of a release whose version is stored. */
  write({ puts, deletes }) {
    for (const { table, item } of puts) this.tables[table].items[item.id] = { ...item };
    for (const { table, item } of deletes) delete this.tables[table].items[item.id];
    this.#sweep();
  }

  #sweep() {
    if (this.#sweeping.length === 0) return;
    for (const name of this.running(...this.#sweeping)) {
      for (const { id } of this.expired([name])) delete this.tables[name].items[id];
    }
  }
}
