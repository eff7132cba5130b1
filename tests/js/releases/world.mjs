// Plays a history on a deployment and on the reference models. It also runs in workerd.
//
// A deployment has these members:
//
//   hasArchive, isConcurrent   whether its backups are archives rather than snapshots, and whether instances can overlap
//   isShared                   whether each instance has its own engine, which rules out atomic upgrades
//   setClock(ms)               sets the date, while nothing runs
//   open(turn, backup)         returns an instance, whose `use(work)` passes its database to `work`
//   settle(turn)               lets background work run
//   backUp(instance, turn)     returns a backup for `open()`
//   useKv(turn)                except for Durable Objects: opens the database with `openKv()`, writes, settles and closes
//   readFork(instance)         likewise: returns the tables of a fork that has settled
//   wake(turn)                 only for Durable Objects: plays a turn without a request, and returns whether the object has run
//   end(turn)                  closes or evicts all instances

import { generator } from '../support/random.mjs';
import { DEFECT, readAll, setTtl, write } from './application.mjs';
import { check, checkDefinitions, checkTables } from './oracle.mjs';
import { Reference } from './reference.mjs';
import { KEYS, TICK_SECONDS, TTL_ATTRIBUTES } from './releases.mjs';

/** In ticks. Items expire between two ticks, so the duration of a turn decides nothing. */
const LIFETIMES = [-0.25, -0.25, 0.75, 1.75, 2.75, 4.75, 40.75];
const REJECTIONS = {
  newer: /^newer:|The database has version \d+, but/,
  pending: new RegExp(DEFECT),
  key: /A primary key differs/,
};

/**
 * A script's template has the stored tables. It also has an index and a TTL that they lack, and lacks their TTL, none of which may have an
 * effect on a database with a version. A fork would follow it.
 */
function scriptOf({ name, forks }, { tables, target }) {
  const definitionOf = ({ key, indexes, ttl }) =>
    forks || target === 0
      ? { key, indexes, ttl }
      : { key, indexes: { ...indexes, Script: 0 }, ttl: ttl ? undefined : 'expires' };
  const definitions = Object.entries(tables).map(([table, stored]) => [table, definitionOf(stored)]);
  return { name, action: 'repair', release: { tables: Object.fromEntries(definitions) } };
}

export class World {
  trace = [];
  coverage = {};
  /** By the name of their database. */
  references = {};
  /** The start of the tick, in epoch seconds. */
  now = Math.ceil(Date.now() / 1_000);
  #backups = {};
  #ids = 0;

  constructor(seed, deployment) {
    this.random = generator(Math.imul(seed + 1, 0x9e3779b1));
    this.deployment = deployment;
  }

  count(state) {
    this.coverage[state] = (this.coverage[state] ?? 0) + 1;
  }

  detail(line) {
    this.trace.push(`    ${line}`);
  }

  /** Plays the turns of a tick that is `ticks` after the last one. @throws Error if a database differs from its model */
  async tick(turns, ticks = 1) {
    this.now += ticks * TICK_SECONDS;
    this.deployment.setClock(this.now * 1_000);
    this.trace.push(`tick at ${this.now}`);
    for (const turn of turns) {
      const { name, action, release, beside, ...more } = turn;
      const title = `${action} of ${name} under version ${release.version}`;
      this.trace.push(`  ${title} ${JSON.stringify({ ...more, beside: beside?.version })}`);
      const isAtomic = turn.isAtomic && !this.deployment.isShared;
      const mode = { isAtomic, runsOnce: isAtomic && turn.runsOnce, forgetsKeys: isAtomic && turn.forgetsKeys };
      await this.#play({ ...turn, ...mode, attempts: [] }).catch((cause) => {
        throw new Error(`${cause.message} (${title})`, { cause });
      });
    }
  }

  async #play(turn) {
    this.references[turn.name] ??= this.#backups[turn.restores]?.reference ?? new Reference(this);
    const reference = this.references[turn.name];
    // A failed upgrade has created a table with a later key. What else such an opening does before it fails depends on its timing.
    const isUndone = turn.isAtomic && reference.stateUnder(turn.release) === 'pending';
    if (turn.action !== 'repair' && !isUndone && !turn.restores && reference.failsForKey(turn)) return;
    try {
      if (turn.action === 'visit') await this.#visit(turn, reference);
      else if (turn.action === 'repair') await this.#repair(turn, reference);
      else if (this.deployment.wake) await this.#wake(turn, reference);
    } finally {
      await this.deployment.end(turn);
      reference.closeAll();
    }
    this.detail(`version ${reference.version}, target ${reference.target}`);
  }

  async #wake(turn, reference) {
    const [state, isDue] = [reference.stateUnder(turn.release), reference.expired(reference.running(turn.release)).length > 0];
    const hasRun = await this.deployment.wake(turn);
    check(
      hasRun || reference.expired(reference.watched).length === 0,
      'progress: no alarm is due, although items have expired',
    );
    if (!hasRun) return;
    // An earlier release must also keep the items of a TTL that its template lacks.
    const hasExpired = isDue || (state === 'newer' && reference.expired().length > 0);
    this.count(`wakes of a ${state} object ${hasExpired ? 'with' : 'without'} expired items`);
    this.#follow(turn, reference, state === 'pending' && isDue);
  }

  /** Repeats a load in the model. Only the number of retries is up to the host. */
  #follow(turn, reference, mustUpgrade) {
    const { attempts, release } = turn;
    const mayUpgrade = mustUpgrade || (reference.mayRetry && reference.stateUnder(release) === 'pending');
    check(mayUpgrade || attempts.length === 0, 'upgrade: it has run without a cause');
    check(!mustUpgrade || attempts.length > 0, 'progress: the upgrade has not started');
    reference.load(release, !this.deployment.isShared);
    for (const from of attempts) {
      check(
        from === reference.version && from < release.version,
        `upgrade: it has run from ${from} on version ${reference.version}`,
      );
      reference.attempt(turn);
    }
  }

  /** Returns undefined if the opening fails as it should. */
  async #open(turn, reference) {
    const opening = this.deployment.open(turn, this.#backups[turn.restores]?.data);
    const [{ value: instance, reason: error }] = await Promise.allSettled([opening]);
    const mustUpgrade = reference.stateUnder(turn.release) === 'pending';
    const upgraded = mustUpgrade && reference.failsForKey(turn) ? 'key' : 'current';
    const state = mustUpgrade && turn.failsAt === undefined ? upgraded : reference.stateUnder(turn.release);
    if (state === 'current' && !mustUpgrade && reference.wasUndone) this.count('rollbacks of an undone upgrade');
    if (error && !REJECTIONS[state]?.test(`${error.reason}: ${error.message}`)) throw error;
    check(error || state === 'current', `upgrade: a ${state} database serves requests`);
    if (error) await this.deployment.settle(turn);
    this.#follow(turn, reference, mustUpgrade);
    return instance;
  }

  /** It adds no TTL, because the upgrade could not disable that within the hour. */
  async #openEarlierRelease({ name, beside: release }, reference) {
    const addsTtl = Object.entries(release.tables).some(([table, { ttl }]) => ttl && !reference.tables[table]?.ttl);
    const turn = { name, release, attempts: [] };
    if (addsTtl || reference.stateUnder(release) !== 'current' || reference.failsForKey(turn)) return;
    await this.#open(turn, reference);
    await this.deployment.settle(turn);
    this.count('openings beside an earlier release');
  }

  async #visit(turn, reference) {
    const { deployment } = this;
    const { release } = turn;
    if (turn.beside && deployment.isConcurrent) await this.#openEarlierRelease(turn, reference);
    if (turn.besideRepair && deployment.isConcurrent && reference.target > 0 && !turn.restores) {
      await deployment.open(scriptOf(turn, reference));
      this.count('openings beside a repair');
    }
    if (reference.stateUnder(release) === 'pending') {
      if (turn.restores) this.count('restores of an earlier version');
      if (turn.hasTwin && deployment.isConcurrent) this.count('concurrent upgrades');
    }
    const instance = await this.#open(turn, reference);
    if (instance === undefined) return;
    if (turn.isLast || turn.enablesTtl)
      await this.#enableRestoredTtl(instance, reference, (name) => release.tables[name]?.ttl, true);
    const tables = await this.#writeAndCheck(turn, instance, reference, this.#drawWrites(release, reference));
    if (reference.holdsExpired) await this.#checkTtlOff(instance);
    // A late copy may be upgraded only now. If that replaces a TTL attribute, the new one is enabled an hour later.
    const isLateCopy = turn.name === 'copy' && turn.attempts.length > 0;
    const dueOf = ([name, table]) => {
      const ttl = tables[name]?.ttl;
      return [name, (ttl ? ttl === table.droppedTtl : isLateCopy) ? { ...table, ttl } : table];
    };
    if (turn.isLast) checkDefinitions(tables, Object.fromEntries(Object.entries(release.tables).map(dueOf)));
  }

  async #repair(turn, reference) {
    const { deployment } = this;
    const script = scriptOf(turn, reference);
    const [usesKv, hasTwin] = [turn.usesKv && deployment.useKv, turn.hasTwin && deployment.isConcurrent && !turn.restores];
    if (usesKv) await deployment.useKv(script);
    const first = await deployment.open(script, this.#backups[turn.restores]?.data);
    const instance = hasTwin ? await deployment.open(script) : first;
    if (turn.enablesTtl) await this.#enableRestoredTtl(instance, reference, (name) => reference.tables[name]?.archivedTtl);
    const count = (state) => reference.expired().length > 0 && this.count(state);
    reference.loadUnversioned();
    count('repairs with paused sweeps');
    if (usesKv) count('paused key-value stores');
    if (hasTwin) count('paused second instances');
    if (turn.restores) count('paused restores');
    if (turn.forks && deployment.readFork) {
      checkTables(await deployment.readFork(instance), reference.forkedTables());
      count(hasTwin ? 'forks of a paused second instance' : 'forks of a paused database');
    }
    if (hasTwin) await first.use((db) => db.close());
    const puts = Object.entries(reference.tables).flatMap(([table, { items }]) =>
      Object.values(items)
        .slice(0, 1)
        .map((item) => ({ table, item: { ...item, amount: item.amount + 1 } })),
    );
    await this.#writeAndCheck(turn, instance, reference, { puts, deletes: [] });
    if (reference.expired().length > 0) await this.#checkTtlOff(instance);
  }

  async #checkTtlOff(instance) {
    const codes = (await instance.use((db) => db.status())).problems.map(({ code }) => code);
    check(codes.includes('ttlOff'), `status: it has [${codes}], although expired items stay`);
  }

  /** Returns the tables, and takes the turn's backup. */
  async #writeAndCheck(turn, instance, reference, writes) {
    const { deployment } = this;
    await instance.use((db) => write(db, writes));
    reference.write(writes);
    await deployment.settle(turn);
    const tables = await instance.use(readAll);
    for (const [name, { items, ttl }] of Object.entries(tables))
      this.detail(`${name}, TTL ${ttl ?? 'off'}: ${items.map(({ id }) => id).sort((a, b) => a - b)}`);
    checkTables(tables, reference.tables);
    if (turn.backsUp) {
      this.#backups[turn.name] = {
        data: await deployment.backUp(instance, turn),
        reference: reference.backup(deployment.hasArchive),
      };
    }
    return tables;
  }

  /** As docs/guide/backup.md tells the operator. */
  async #enableRestoredTtl(instance, reference, ttlOf, isDeclared = false) {
    for (const name of reference.restored) {
      const ttl = ttlOf(name);
      if (ttl === undefined || reference.tables[name].ttl !== undefined) continue;
      await instance.use((db) => setTtl(db, name, ttl, true));
      reference.enableTtl(name, ttl, isDeclared);
      reference.watched.push(name);
    }
  }

  #drawWrites(release, reference) {
    const writes = { puts: [], deletes: [] };
    for (const table of Object.keys(release.tables)) {
      const { key, items } = reference.tables[table];
      const item = this.random.pick(Object.values(items));
      if (item && this.random.below(3) === 0) writes.deletes.push({ table, key, item });
      for (let count = item ? 2 : 6; count > 0; count -= 1) writes.puts.push({ table, item: this.#drawItem() });
    }
    return writes;
  }

  #drawItem() {
    const item = { id: ++this.#ids, amount: 0, isAccepted: this.random.below(2) === 0 };
    for (const name of KEYS) item[name] = `${name}-${item.id % 3}`;
    for (const name of TTL_ATTRIBUTES) item[name] = this.now + this.random.pick(LIFETIMES) * TICK_SECONDS;
    return item;
  }
}
