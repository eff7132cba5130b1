// The model of a table: a register per item and per setting, and what is known of its streams, backups and history.

import { isDeepStrictEqual } from 'node:util';
import { host } from './host.mjs';
import { Register, tick } from './register.mjs';

export class TableModel {
  items = new Map();
  /** Each is `'on'` or absent, except `replica`: the region of a replica that was added later. */
  settings = Object.fromEntries(['exists', 'index', 'stream', 'ttl', 'pitr', 'replica'].map((name) => [name, new Register()]));
  /** Since when the table is known to exist, without a request to delete it. */
  activeSince = Number.POSITIVE_INFINITY;
  /** TTL may have deleted the items that expired until this time. */
  expiresUntilMs = 0;
  /** Whether a request to change its definition may still arrive. */
  hasRequestInDoubt = false;
  hasExpiredHistory = false;
  /** Times in which a stream is known to have been enabled: `{ region, arn, from, until }`. */
  streamWindows = [];
  /** Stream records that were read, by ARN and sequence number: `{ summary, at }`. */
  records = new Map();
  /** Known contents: `{ ms, items }` for PITR, `{ arn, items }` for backups. */
  points = [];
  backups = [];
  /** What the named subscription has handled, in any process: `{ first, isStored, mayRepeat }` by change. Undefined if the table has none. */
  handled;
  /** The versions of each transaction. */
  transactions = [];
  #world;

  /** `kind` is `'LOCAL'`, `'EVENTUAL'` or `'STRONG'`. `regions` have a replica for sure; the first one is the table's home. */
  constructor(world, name, kind, regions) {
    this.#world = world;
    this.name = name;
    this.kind = kind;
    this.regions = regions;
    this.home = regions[0];
  }

  get registers() {
    return [...this.items.values(), ...Object.values(this.settings)];
  }

  view(region) {
    return this.kind === 'EVENTUAL' ? this.#world.config.regions.indexOf(region) : 0;
  }

  register(id) {
    if (!this.items.has(id)) this.items.set(id, new Register(this.kind === 'EVENTUAL' ? this.#world.config.regions.length : 1));
    return this.items.get(id);
  }

  /** To be called before a write is sent. Without an item, it is a delete. */
  begin(region, id, item) {
    return this.register(id).begin(item?.label, { id, item, region, startMs: host.elapsed });
  }

  acknowledge(version) {
    const register = this.register(version.id);
    register.acknowledge(version, this.view(version.region));
    version.acknowledgedMs = host.elapsed;
    // The last writer wins, as long as the clock tells who that is. Deleting an absent item writes nothing.
    if (this.kind !== 'EVENTUAL' || host.wasSetBack || version.item === undefined) return;
    for (const earlier of register.versions) {
      if (earlier.isAcknowledged && earlier.acknowledgedMs + 1 < version.startMs) {
        earlier.outdated = Math.min(earlier.outdated, tick());
      }
    }
  }

  reject(version) {
    this.#world.check(!version.wasRead, `${this.name} ${version.id}: ${version.label} was read, but its write was rejected`);
    version.isRejected = true;
  }

  /** Takes in a consistent read that began at `start`. */
  read(source, region, id, item, start) {
    if (item !== undefined) this.#versionOf(source, item);
    const wrong = this.register(id).read(item?.label, this.view(region), start, (version) => this.#mayExpire(version));
    this.#world.check(wrong === undefined, `${source} of ${this.name} ${id} in ${region}: ${wrong}`);
  }

  /** The same for a scan. */
  readAll(region, items, start) {
    const found = new Map(items.map((item) => [item.id, item]));
    for (const id of new Set([...this.items.keys(), ...found.keys()])) this.read('a scan', region, id, found.get(id), start);
  }

  /** Checks a copy of a local table that was taken after `start`. The model learns nothing: the copy may have a write that is then lost. */
  checkSnapshot(source, items, start) {
    const found = new Map(items.map((item) => [item.id, this.#versionOf(source, item).label]));
    for (const [id, register] of this.items) {
      const [label, current] = [found.get(id), register.current(0, start)];
      const isCurrent = current.some((version) => version.label === label || (label === undefined && this.#mayExpire(version)));
      this.#world.check(isCurrent, `${source} has ${this.name} ${id} ${label ?? 'absent'}, expected ${current.join(' or ')}`);
    }
  }

  #mayExpire({ item }) {
    return item?.expires * 1000 <= Math.min(host.latest, this.expiresUntilMs);
  }

  /** Takes in an item from a source that may be stale. */
  observe(source, region, item) {
    if (item === undefined) return;
    const version = this.#versionOf(source, item);
    // A write to a STRONG table that no second region has confirmed is visible locally, and read repair may revert it.
    if (this.kind !== 'STRONG' || version.isAcknowledged) this.register(item.id).observe(version, this.view(region));
  }

  /**
   * Takes in an item of a live query. That shows a transaction from its commit decision on, while GetItem may return the old item until the
   * transaction's response. So the observation counts when the transaction has ended.
   */
  observeLive(region, item) {
    const version = this.#versionOf('a live query', item);
    if (version.isInTransaction) version.isShownLive = true;
    else this.observe('a live query', region, item);
  }

  /** Takes in a stream record. A sequence number names the same change for ever. */
  observeRecord(source, region, arn, { eventID, eventName, dynamodb }) {
    const { Keys, OldImage, NewImage, SequenceNumber } = dynamodb;
    const change = { id: Keys.id.S, before: OldImage?.label.S, after: NewImage?.label.S, number: SequenceNumber };
    const summary = `${eventName} ${change.id} ${change.before} to ${change.after} (${eventID})`;
    if (!this.records.has(arn)) this.records.set(arn, new Map());
    const known = this.records.get(arn).get(SequenceNumber);
    if (known === undefined) this.records.get(arn).set(SequenceNumber, { summary, change, at: tick() });
    else this.#world.check(known.summary === summary, `${source} of ${arn}: record ${known.summary} became ${summary}`);
    this.observe(source, region, NewImage && plain(NewImage));
    return change;
  }

  /** The table is ACTIVE, with these settings. */
  noteCreated({ index, stream }) {
    for (const [name, isOn] of Object.entries({ exists: true, index, stream, ttl: false })) {
      this.settings[name].set(isOn ? 'on' : undefined);
    }
    this.activeSince = tick();
  }

  /** The table is gone. Only a write without a response may still reach its successor. */
  noteDeleted() {
    for (const register of this.items.values()) register.set(undefined);
  }

  /** To be called before a request is sent that changes a setting. Returns its version. */
  beginChange(setting, isOn) {
    if (isOn && setting === 'ttl') this.expiresUntilMs = Number.POSITIVE_INFINITY;
    if (!isOn && setting === 'pitr') this.points = [];
    if (!isOn && setting === 'exists') this.activeSince = Number.POSITIVE_INFINITY;
    if (!isOn && ['exists', 'stream'].includes(setting)) {
      for (const window of this.streamWindows) window.until = Math.min(window.until, tick());
    }
    return this.settings[setting].begin(isOn ? 'on' : undefined);
  }

  /** A stream is enabled from now on. */
  noteStream(region, arn) {
    const isKnown = this.streamWindows.some((window) => window.arn === arn && window.until === Number.POSITIVE_INFINITY);
    if (!isKnown) this.streamWindows.push({ region, arn, from: tick(), until: Number.POSITIVE_INFINITY });
  }

  /** So much time has passed that its stream records and points in time may be gone. */
  noteHistoryExpired() {
    this.hasExpiredHistory = true;
    this.streamWindows = [];
    this.points = [];
  }

  /** Forgets what became known after a moment: see `Register.forgetAfter`. */
  forgetAfter(moment) {
    for (const register of this.registers) register.forgetAfter(moment);
    this.streamWindows = this.streamWindows.filter(({ from }) => from <= moment);
    this.backups = this.backups.filter(({ at }) => at <= moment);
    this.points = this.points.filter(({ at }) => at <= moment);
    for (const records of this.records.values()) {
      for (const [number, { at }] of records) if (at > moment) records.delete(number);
    }
  }

  #versionOf(source, item) {
    const version = this.register(item.id).versions.findLast(({ label }) => label === item.label);
    const what = `${source} of ${this.name} ${item.id}`;
    this.#world.check(version !== undefined, `${what}: ${item.label} was never written`);
    this.#world.check(!version.isRejected, `${what}: got ${item.label}, whose write was rejected`);
    if (!isDeepStrictEqual(item, version.item))
      this.#world.fail(`${what}: got ${shown(item)}, written as ${shown(version.item)}`);
    return version;
  }
}

const plain = (image) => Object.fromEntries(Object.entries(image).map(([name, { S, N }]) => [name, S ?? Number(N)]));
const shown = (item) => JSON.stringify(item, (name, value) => (name === 'padding' ? `${value.length} bytes` : value));
