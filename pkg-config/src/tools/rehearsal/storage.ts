// The expected size of a table and its GSIs over time, computed from the average rates of its writes.
import type { ItemSizes } from './dataset.js';
import { probabilityOf } from './keys.js';
import type { Schedule } from './load.js';
import { sum } from './numbers.js';
import { createsKeys, type Workload } from './workload.js';

/** Writes per second, and the bytes per second that the puts add to one place. */
interface Writes {
  puts: number;
  bytes: number;
  updates: number;
  deletes: number;
}

/** Keys that are written about equally often. The rates are those of one key. */
interface KeyClass extends Writes {
  readonly keys: number;
  /** Whether these keys have items at the start. */
  readonly isStored: boolean;
}

/** The probability that an event with this rate has occurred after some seconds. */
const occurred = (rate: number, seconds: number): number => -Math.expm1(-rate * seconds);
/** The integral of the probability that it has not. */
const waited = (rate: number, seconds: number): number => (rate === 0 ? seconds : occurred(rate, seconds) / rate);

export class StorageModel {
  private readonly classes: readonly KeyClass[];
  /** The bytes per second that puts of new keys add, less those that are deleted again. */
  private readonly newKeyBytes: number;
  /** The sizes of an initial item, and of one that an update creates. */
  private readonly initialBytes: number;
  private readonly keyBytes: number;

  /** `rates` has the requests per second that are served of each schedule. */
  constructor(
    private readonly workload: Workload,
    rates: readonly number[],
    sizes: ItemSizes,
    place: number,
  ) {
    const { maker, schedules } = workload;
    this.initialBytes = sizes.get(maker.bytes)![place]!;
    this.keyBytes = sizes.get(0)![place]!;
    const writes = (shareOf: (schedule: Schedule) => number): Writes => {
      const total = { puts: 0, bytes: 0, updates: 0, deletes: 0 };
      for (const [at, schedule] of schedules.entries()) {
        const { request, bytes = maker.bytes } = schedule.line;
        if (request !== 'put' && request !== 'update' && request !== 'delete') continue;
        const rate = rates[at]! * shareOf(schedule);
        total[`${request}s`] += rate;
        if (request === 'put') total.bytes += rate * sizes.get(bytes)![place]!;
      }
      return total;
    };
    const { keys, sequence } = maker.primary;
    const addsItems = (schedule: Schedule): boolean => createsKeys(schedule) && (keys === Infinity || sequence === Infinity);
    const created = writes((schedule) => Number(addsItems(schedule)));
    const recent = writes(({ line }) => Number(line.keys === 'latest')).deletes;
    const others = writes(({ line }) =>
      typeof line.keys === 'number' ? 1 - line.keys : Number(line.keys === undefined || line.keys === 'uniform'),
    ).deletes;
    // Deletes that follow the latest keys hit each key a Poisson number of times. Uniform ones find an item in proportion to those left.
    this.newKeyBytes =
      created.puts && (created.bytes * Math.exp(-recent / created.puts) * created.puts) / (created.puts + others);
    if (sequence < Infinity && keys < maker.keys) {
      // Several keys share each primary key.
      this.classes = [{ keys, isStored: maker.stored > 0, ...writes(() => 1 / keys) }];
      return;
    }
    const bounds = boundsOf(maker.keys, maker.storedKeys);
    this.classes = bounds.slice(1).map((end, at) => {
      const first = bounds[at]!;
      const shareOf = (schedule: Schedule): number => {
        const { line } = schedule;
        // Updates and deletes move on to the keys that are created.
        if (addsItems(schedule) || (created.puts > 0 && line.request !== 'put')) return 0;
        return (
          probabilityOf(createsKeys(schedule) ? 'uniform' : (line.keys ?? 'uniform'), maker.keysOf(line), first, end) /
          (end - first)
        );
      };
      return { keys: end - first, isStored: maker.stored > 0 && first < maker.storedKeys, ...writes(shareOf) };
    });
  }

  /** The size in bytes, some seconds after the start. */
  sizeAt(seconds: number): number {
    const { stored, ttlSeconds, primary } = this.workload.maker;
    const window = Math.min(seconds, ttlSeconds);
    // The initial items have all ages up to the TTL.
    const initialBytes = this.initialBytes * (1 - window / ttlSeconds);
    const added = sum(this.classes.map((one) => one.keys * this.addedBytes(one, window)));
    const isReplaced = primary.sequence < Infinity && primary.seconds === Infinity;
    const removed = this.classes.map(({ keys, isStored, puts, deletes }) => {
      if (!isStored) return 0;
      // Without replacement, only a key's newest item can be deleted, and only until the next put.
      if (!isReplaced) return keys * deletes * waited(puts + deletes, seconds);
      const items = Math.min(primary.sequence, stored / this.workload.maker.storedKeys);
      return (
        keys *
        (primary.keys < this.workload.maker.keys ? primary.sequence : items) *
        occurred((puts + deletes) / primary.sequence, seconds)
      );
    });
    return Math.round(this.newKeyBytes * window + added + Math.max(0, stored - sum(removed)) * initialBytes);
  }

  /** The bytes that one key's writes of the last `window` seconds have left. */
  private addedBytes({ puts, bytes, updates, deletes, isStored }: KeyClass, window: number): number {
    const { sequence, seconds } = this.workload.maker.primary;
    const changes = puts + deletes;
    if (sequence === Infinity) {
      // Every put adds an item, which stays unless the key's next change is a delete.
      return changes && (bytes * (puts * window + deletes * waited(changes, window))) / changes;
    }
    // Each primary key holds the item of its last put, unless a delete followed.
    const filled = (time: number): number => bytes * waited(changes / sequence, time);
    const intervals = Math.floor(window / seconds);
    const upserted = isStored || puts > 0 ? 0 : this.keyBytes * updates * waited(updates + deletes, window);
    return (intervals && intervals * filled(seconds)) + filled(window % seconds) + upserted;
  }

  /** The average size between two times, in bytes. */
  average(from: number, to: number): number {
    const sizes = Array.from({ length: SAMPLES }, (_, at) => this.sizeAt(from + ((at + 0.5) / SAMPLES) * (to - from)));
    return sum(sizes) / SAMPLES;
  }
}

/** The number of times at which a size is evaluated for its average. */
const SAMPLES = 240;

/** Divides keys into classes that are narrow where a skewed distribution changes fast: at the first keys, and at the latest stored ones. */
function boundsOf(keys: number, storedKeys: number): number[] {
  const bounds = new Set([keys]);
  for (let rank = 0; rank < keys; rank = Math.max(rank + 1, Math.floor(rank * 1.25))) {
    bounds.add(rank).add(Math.max(0, storedKeys - rank));
  }
  return [...bounds].sort((one, other) => one - other);
}
