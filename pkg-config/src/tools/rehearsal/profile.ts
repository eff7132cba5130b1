// How the requests of a line are distributed over the key spaces of a table and its GSIs. This follows from the plan, not from a sample.
import { md5 } from '@noble/hashes/legacy.js';
import { commonPeriod, type Field, type Identity, LAST } from './items.js';
import { type Draw, probabilityOf } from './keys.js';
import { DAY_SECONDS, HOUR_SECONDS, type Schedule } from './load.js';
import { sum } from './numbers.js';
import { type Location, positionAt } from './partitions.js';
import { createsKeys, type Place, totalOf, type Workload } from './workload.js';

/** A share of a line's requests, and where they go in each place. */
export interface Point {
  readonly share: number;
  readonly locations: readonly Location[];
}

/** An item that receives a share of the requests. */
interface Source {
  readonly key: number;
  readonly n: number;
  readonly share: number;
  /** Whether it represents many keys. */
  readonly isGroup: boolean;
  /** Whether puts keep changing which item of the key is the newest. */
  readonly isMoving: boolean;
}

/** The number of groups into which the less frequent keys are divided. Keys that change every minute get fewer, to save time. */
const GROUPS = 1_024;
const GROUPS_BY_MINUTE = 64;
/** Multiples of this number are spread evenly over the unit interval. */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;
const encoder = new TextEncoder();

export class Profile {
  /** The interval at which keys with a time change. */
  readonly seconds: number;
  private readonly groups: number;
  private readonly sources: Source[] = [];
  /** Whether the line follows keys that are created at least once per second. */
  private readonly followsNewKeys: boolean;
  private readonly hasPuts: boolean;

  constructor(
    private readonly workload: Workload,
    private readonly schedule: Schedule,
    draw: Draw,
  ) {
    const { maker, places } = workload;
    const { line } = schedule;
    const puts = workload.schedulesOf('put');
    this.hasPuts = totalOf(puts) > 0;
    const newKeys = sum(puts.filter(createsKeys).map(({ average }) => average));
    this.followsNewKeys = createsKeys(schedule) || (line.keys === 'latest' && newKeys >= 1);
    const partition = maker.cardinality(places.flatMap(({ key }) => key.partition));
    const sort = maker.cardinality(places.flatMap(({ key }) => key.sort));
    this.seconds = Math.min(partition.seconds, Math.max(HOUR_SECONDS, sort.seconds));
    this.groups = this.seconds < HOUR_SECONDS ? GROUPS_BY_MINUTE : GROUPS;
    const period = commonPeriod(partition.sequence, sort.sequence);
    let n = maker.stored;
    for (const source of this.keyShares(draw)) {
      const { key, share } = source;
      if (line.request !== 'put' && !this.followsNewKeys && workload.putRate(key) < 1) {
        this.sources.push({ ...source, n: Math.max(0, maker.stored - maker.storedKeys) + key, isMoving: false });
        continue;
      }
      const copies = Math.min(period, Math.max(4, Math.ceil(share * this.groups)));
      for (let copy = 0; copy < copies; copy += 1)
        this.sources.push({ ...source, n: n + copy, share: share / copies, isMoving: true });
      n += copies;
    }
  }

  /** The most frequent keys, each with its share of the requests, and then groups with equal shares. */
  private keyShares(draw: Draw): Pick<Source, 'key' | 'share' | 'isGroup'>[] {
    const { workload, groups } = this;
    const { line, total } = this.schedule;
    const { keys: spread = 'uniform' } = line;
    // On average, a request finds half of the keys that the load creates.
    const created = spread === 'zipf' || spread === 'latest' ? 0 : totalOf(workload.schedules.filter(createsKeys)) / 2;
    const count = workload.maker.keysOf(line) + Math.floor(created);
    const singles = this.followsNewKeys ? 0 : count <= groups ? count : groups / 4;
    const shares = Array.from({ length: singles }, (_, rank) => {
      const key = spread === 'latest' ? count - 1 - rank : rank;
      const expected = probabilityOf(spread, count, key, key + 1);
      // Requests draw their keys at random, so a key's share varies with the variance of a binomial distribution.
      const deviation = (draw() - 0.5) * Math.sqrt((12 * expected * Math.max(0, 1 - expected)) / Math.max(1, total));
      return { key, share: Math.max(expected / 2, expected + deviation), isGroup: false };
    });
    const rest = 1 - probabilityOf(spread === 'latest' ? 'zipf' : spread, count, 0, singles);
    if (singles < count)
      for (let at = 0; at < groups; at += 1) shares.push({ key: singles + at, share: rest / groups, isGroup: true });
    const whole = sum(shares.map(({ share }) => share));
    return shares.filter(({ share }) => share > 0).map((one) => ({ ...one, share: one.share / whole }));
  }

  /** The distribution from this second until the keys change. */
  pointsAt(second: number): Point[] {
    const { places } = this.workload;
    // Every scan reads the first page.
    if (this.schedule.line.request === 'scan')
      return [{ share: 1, locations: places.map(() => ({ position: positionAt(0) })) }];
    const locators = places.map((place) => this.locator(place));
    return this.sources.map((source, at) => {
      const identity = { key: source.key, n: source.n, ms: this.writtenAt(source, second) };
      return { share: source.share, locations: locators.map((locate) => locate(source, identity, at)) };
    });
  }

  private writtenAt({ key, n }: Source, second: number): number {
    const { stored } = this.workload.maker;
    return this.hasPuts || stored === 0 ? second * 1_000 + (key % 1_000) : (n / stored - 1) * DAY_SECONDS * 1_000;
  }

  private locator({ key: names, index }: Place): (source: Source, identity: Identity, at: number) => Location {
    const { maker, table } = this.workload;
    const { keys, sequence } = maker.cardinality(names.partition);
    // An LSI confines each item collection of its table to one partition.
    const isDivisible = names.sort.length > 0 && (index !== undefined || !table.LocalSecondaryIndexes?.length);
    const ascending: Field[] = this.hasPuts ? ['n', 'time', 'minute'] : [];
    if (this.followsNewKeys) ascending.push('key');
    const hashes = new Map<string, string>();
    return ({ isGroup, isMoving }, identity, at) => {
      const isSpread = (isGroup && keys > this.groups) || ((isGroup || isMoving) && sequence > this.groups);
      if (isSpread) return { position: positionAt((at * GOLDEN_RATIO) % 1) };
      const key = maker.text(names.partition, identity);
      const hash = hashes.get(key) ?? hashOf(key);
      hashes.set(key, hash);
      if (!isDivisible) return { key, position: hash };
      // A query reads the end of its item collection.
      return {
        key,
        position: hash + (this.schedule.line.request === 'query' ? LAST : maker.text(names.sort, identity, ascending)),
      };
    };
  }
}

/** The position of a partition key: the start of the hash that the engine computes for a string. */
function hashOf(key: string): string {
  const digest = md5(encoder.encode(`Outliers${key}`));
  return positionAt(new DataView(digest.buffer, digest.byteOffset).getUint32(0) / 2 ** 32);
}
