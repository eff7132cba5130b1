// `db.cluster.shake()`: ten seconds of seeded random faults. At most one zone is affected at a time, and a leader is lost only while every
// partition has one. So each request finds a leader before it times out, and only transactions whose coordinator is lost fail.

import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import { type Random, splitmix32 } from '../../base/random.js';
import type { PartitionDescription } from '../../base/types/cluster.js';
import type { Cluster } from './cluster.js';

/** Options of `cluster.shake()`. */
export interface ShakeClusterOptions {
  /** The seed of the faults. Default: random. */
  seed?: number;
  /** Called with a description of each fault. */
  onFault?: (fault: string) => void;
}

const PLAN_MS = 10_000;
/** Random seeds are short enough to be copied by hand. */
const SEEDS = 1_000_000;

/** The target of a fault, and its description. */
interface Victim {
  readonly target: number | string;
  readonly description: string;
}

/** Fills in the defaults. @throws TypeError for invalid options */
export function chaosOptions(options: ShakeClusterOptions = {}): Required<ShakeClusterOptions> {
  expect(isRecord(options), 'The argument of cluster.shake()', options, 'an object such as { seed: 1 }');
  rejectUnknown('option of cluster.shake()', options, ['seed', 'onFault']);
  const { seed = Math.floor(Math.random() * SEEDS), onFault = () => undefined } = options;
  expect(Number.isSafeInteger(seed) && seed >= 0, 'seed', seed, 'an integer from 0 to 2^53 - 1');
  expect(typeof onFault === 'function', 'onFault', onFault, 'a function');
  return { seed, onFault };
}

/** Returns the seed. */
export async function shakeCluster(
  cluster: Cluster,
  { seed, onFault }: Required<ShakeClusterOptions>,
  pause: (ms: number) => Promise<void>,
): Promise<number> {
  await new Shaker(cluster, new Dice(seed), onFault).shake(pause);
  return seed;
}

class Shaker {
  constructor(
    private readonly cluster: Cluster,
    private readonly dice: Dice,
    private readonly onFault: (fault: string) => void,
  ) {}

  async shake(pause: (ms: number) => Promise<void>): Promise<void> {
    const { cluster, dice } = this;
    const start = cluster.describe().now;
    const pauseUpTo = (ms: number): Promise<void> => pause(Math.max(Math.min(start + PLAN_MS - cluster.describe().now, ms), 0));
    const isOver = (): boolean => cluster.describe().now >= start + PLAN_MS;
    try {
      this.slowAll();
      while (!isOver()) {
        await pauseUpTo(dice.between(100, 1_000));
        if (isOver() || !this.hasLeaders()) continue;
        if (dice.below(3) > 0) {
          this.disturb();
        } else {
          this.breakSomething();
          await pauseUpTo(dice.between(500, 4_000));
          this.heal();
        }
      }
      this.heal();
      await cluster.recovered();
    } finally {
      // Also when the caller's `onFault` throws.
      this.endFaults();
    }
  }

  private partitions(): PartitionDescription[] {
    return this.cluster.describe().partitions;
  }

  private hasLeaders(): boolean {
    const partitions = this.partitions();
    return partitions.length > 0 && partitions.every(({ leader }) => leader !== null);
  }

  /** Adds a little latency, so that faults hit requests in flight, and a loop of requests yields the thread. */
  private slowAll(): void {
    const zones = new Set(this.partitions().flatMap(({ replicas }) => replicas.map(({ zone }) => zone)));
    for (const zone of zones) this.cluster.slow(zone, this.dice.between(1, 5));
  }

  /** A fault that causes no election. */
  private disturb(): void {
    const { cluster, dice } = this;
    const { target, description } = this.victim();
    const ms = dice.between(5, 100);
    const faults = [
      () => this.do(`slow ${description} by ${ms} ms`, () => cluster.slow(target, ms)),
      () => this.do(`lose the transaction coordinator`, () => cluster.kill('coordinator')),
      () => this.promote(),
    ];
    dice.one(faults)();
  }

  private promote(): void {
    const { table, replicas } = this.dice.one(this.partitions());
    const { id } = this.dice.one(replicas);
    this.do(`let replica ${id} lead ${table}`, () => this.cluster.promote(id));
  }

  /** A fault that may cause elections. */
  private breakSomething(): void {
    const { cluster, dice } = this;
    const { target, description } = this.victim();
    const others = this.partitions().flatMap(({ replicas }) => replicas.map(({ id }) => id));
    const oneWay = dice.below(2) === 0;
    const faults = [
      () => this.do(`kill ${description}`, () => cluster.kill(target)),
      () => this.do(`pause ${description}`, () => cluster.pause(target)),
      () => this.do(`cut ${description} off${oneWay ? ', one way' : ''}`, () => cluster.cut([target], others, { oneWay })),
    ];
    dice.one(faults)();
  }

  private victim(): Victim {
    const { table, leader, replicas } = this.dice.one(this.partitions());
    const { id, zone } = this.dice.one(replicas);
    if (this.dice.below(2) === 0) return { target: zone, description: `zone ${zone}` };
    if (this.dice.below(2) === 0 || leader === null) return { target: id, description: `replica ${id} of ${table}` };
    return { target: leader, description: `replica ${leader}, which leads ${table}` };
  }

  private heal(): void {
    this.do('heal everything', () => {
      this.endFaults();
      this.slowAll();
    });
  }

  private endFaults(): void {
    const { cluster } = this;
    cluster.restart();
    cluster.resume();
    cluster.heal();
  }

  private do(description: string, inject: () => void): void {
    inject();
    this.onFault(description);
  }
}

/** A seeded random number generator. */
class Dice {
  private readonly random: Random;

  constructor(seed: number) {
    this.random = splitmix32(seed);
  }

  /** An integer from 0 to `end`, exclusive. */
  below(end: number): number {
    return this.random() % end;
  }

  /** An integer from `min` to `max`, inclusive. */
  between(min: number, max: number): number {
    return min + this.below(max - min + 1);
  }

  one<Thing>(things: readonly Thing[]): Thing {
    return things[this.below(things.length)] as Thing;
  }
}
