// `db.cluster`: inspects the simulated cluster, controls its network and its time, and injects faults.
// biome-ignore-all lint/correctness/noVoidTypeReturn: on a remote database, these methods return a promise that reports their errors.

import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import { missingFeature } from '../../base/missing-feature.js';
import type { ClusterDescription, Contributors } from '../../base/types/cluster.js';
import type { Backend } from '../../database/engine/backend.js';
import type { controlMethods } from '../../database/engine/control.js';
import type { Engine } from '../../database/engine/engine.js';
import type { Session } from '../../database/engine/session.js';
import { checkNetwork, type NetworkOptions } from '../../database/options/options.js';
import { advance } from './advance.js';
import { chaosOptions, type ShakeClusterOptions, shakeCluster } from './chaos.js';
import { type ClusterEvent, type ClusterEventHandler, type ClusterEventName, ClusterEvents } from './events.js';
import { whenRecovered } from './recovery.js';
import { type ClusterTarget, keyValues, targetName, targetNames, unknownTarget } from './targets.js';
import { type ClusterViewHandler, ClusterWatch, type WatchOptions } from './watch.js';

/** Options of {@link Cluster.cut}. */
export interface CutOptions {
  /** Drops only the messages from the first group to the second. */
  oneWay?: boolean;
}

/** One day. */
const SLOW_MS_MAX = 86_400_000;

/**
 * `db.cluster`: the partitions and replicas of a database, with their events, network, time and faults.
 *
 * If another tab or thread owns the database, every method but `describe`, `trace`, `on` and `watch` runs there and returns a promise.
 *
 * A fault lasts until you end it or close the database. Forks inherit none. See docs/reference/emulation.md#cluster.
 */
export class Cluster {
  private readonly events: ClusterEvents;
  private readonly views: ClusterWatch;

  constructor(
    private readonly backend: Backend,
    private readonly heartbeatMs?: number,
    throttling?: boolean,
  ) {
    this.events = new ClusterEvents(backend);
    this.views = new ClusterWatch(backend, throttling);
  }

  /** Describes the current partitions and replicas. */
  describe(): ClusterDescription {
    checkInspectable(this.backend);
    return this.backend.describe();
  }

  /**
   * Returns the most accessed and most throttled keys of a table or a GSI. The lists are empty until UpdateContributorInsights enables
   * counting.
   *
   * The counts start from zero when the database opens.
   *
   * @throws TypeError if there is no such table or index
   */
  contributors(table: string, index?: string): Contributors {
    // The module's generated code does not check that a value is a string, and would read out of bounds.
    if (typeof table !== 'string' || (index !== undefined && typeof index !== 'string')) {
      throw new TypeError('cluster.contributors() expects a table name and an optional index name');
    }
    return this.control('contributors', [table, index], (session) => {
      const counted = session.inspect((engine) => engine.contributors(table, index));
      if (counted === undefined) throw noPlace(table, index);
      return counted as Contributors;
    });
  }

  /**
   * Advances a virtual clock by `ms` milliseconds. Events that are due in that time happen in order.
   *
   * @throws Error if the clock is not virtual
   */
  advance(ms: number): void {
    return advance(this.backend, ms);
  }

  /** Returns the last 1,024 events, oldest first. */
  trace(): ClusterEvent[] {
    checkInspectable(this.backend);
    return this.backend.eventLog(0).notes as ClusterEvent[];
  }

  /**
   * Calls `handler` asynchronously after each event of that name. Returns a function that unsubscribes.
   *
   * `staleRead`: a replica served a read from older data than its leader has, whether or not the item itself had changed. It requires
   * network latency. `throttled`: a request was throttled, once per reason. It requires `cluster: { throttling: true }`.
   *
   * @throws TypeError for an unknown event
   */
  on<Name extends ClusterEventName>(event: Name, handler: ClusterEventHandler<Name>): () => void {
    checkInspectable(this.backend);
    return this.events.on(event, handler);
  }

  /**
   * Calls `handler` with the current state of the cluster, and then with its changes, at most once every `everyMs` milliseconds (default
   * 100). Returns a function that unsubscribes. Messages and requests are recorded only while there is a watcher.
   *
   * @throws TypeError for invalid options
   */
  watch(handler: ClusterViewHandler, options?: WatchOptions): () => void {
    checkInspectable(this.backend);
    return this.views.watch(handler, options);
  }

  /** Delivers the remaining events. `db.close()` calls it. */
  close(): void {
    this.events.close();
    this.views.close();
  }

  /**
   * Configures the simulated network. Omitted options are reset to their defaults: no latency and no loss.
   *
   * @throws TypeError for invalid options
   */
  setNetwork(options: NetworkOptions): void {
    checkNetwork(options);
    // The engine gets a copy: an exception from a getter or a proxy must not unwind through wasm code.
    const { latencyMs, loss, reorder } = options;
    const network = {
      ...(latencyMs && { latencyMs: [...latencyMs] }),
      ...(loss !== undefined && { loss }),
      ...(reorder !== undefined && { reorder }),
    };
    return this.control('setNetwork', [network], (session) => {
      session.use((engine) => engine.setNetwork(network));
      this.views.touch();
    });
  }

  /**
   * Crashes a replica, or all replicas in a zone. Their stored data remains. `'coordinator'` is the transaction coordinator, which fails
   * over immediately.
   *
   * {@link restart} ends the fault.
   *
   * @throws TypeError if there is no such target
   */
  kill(target: ClusterTarget): void {
    return this.injectAt('kill', [target], (engine, name) => engine.kill(name));
  }

  /**
   * Takes an availability zone down: its replicas are killed, and no new ones are placed there until `restart(zone)`.
   *
   * @throws TypeError if there is no such zone
   */
  loseZone(zone: string): void {
    expect(typeof zone === 'string', 'The argument of cluster.loseZone()', zone, "a zone name such as 'a'");
    return this.injectAt('loseZone', [zone], (engine, name) => engine.loseZone(name));
  }

  /**
   * Corrupts a replica's disk. That is detected when the replica restarts, or after ten seconds, and the replica is then replaced.
   *
   * @throws TypeError if there is no such replica
   */
  corrupt(id: number): void {
    expect(typeof id === 'number', 'The argument of cluster.corrupt()', id, 'a replica ID');
    return this.injectAt('corrupt', [id], (engine, name) => engine.corrupt(name));
  }

  /**
   * Restarts killed replicas, by default all.
   *
   * @throws TypeError if there is no such target
   */
  restart(target?: ClusterTarget): void {
    return this.clearAt('restart', target, (engine, name) => engine.restart(name));
  }

  /**
   * Pauses replicas, as a long garbage collection does. Their messages are queued.
   *
   * @throws TypeError if there is no such target
   */
  pause(target: ClusterTarget): void {
    return this.injectAt('pause', [target], (engine, name) => engine.pause(name));
  }

  /**
   * Resumes paused replicas, by default all.
   *
   * @throws TypeError if there is no such target
   */
  resume(target?: ClusterTarget): void {
    return this.clearAt('resume', target, (engine, name) => engine.resume(name));
  }

  /**
   * Creates a network partition between two groups of replicas. Clients still reach all of them.
   *
   * {@link heal} ends the fault.
   *
   * @throws TypeError if there is no such target
   */
  cut(some: ClusterTarget[], others: ClusterTarget[], options: CutOptions = {}): void {
    expect(isRecord(options), 'The third argument of cluster.cut()', options, 'an object');
    rejectUnknown('option of cluster.cut()', options, ['oneWay']);
    const { oneWay = false } = options;
    expect(typeof oneWay === 'boolean', 'oneWay', oneWay, 'true or false');
    const [from, to] = [targetNames('cut', some), targetNames('cut', others)];
    return this.control('cut', [[...some], [...others], { oneWay }], (session) =>
      inject(session, 'cut', `${from} ${to}`, (engine) => engine.cut(from, to, oneWay)),
    );
  }

  /**
   * Undoes `cut`, `slow` and `skewClock`. With two lists of targets, it only heals the cuts between them, in both directions.
   *
   * @throws TypeError if there is no such target
   */
  heal(some?: ClusterTarget[], others?: ClusterTarget[]): void {
    if (some === undefined && others === undefined) {
      return this.control('heal', [], (session) => session.change((engine) => engine.heal()));
    }
    const [one, other] = [targetNames('heal', some), targetNames('heal', others)];
    return this.control('heal', [[...some!], [...others!]], (session) =>
      inject(session, 'heal', `${one} ${other}`, (engine) => engine.mend(one, other)),
    );
  }

  /**
   * Adds `ms` milliseconds of latency to every message from or to a target.
   *
   * @throws TypeError if there is no such target
   */
  slow(target: ClusterTarget, ms: number): void {
    const isDelay = typeof ms === 'number' && ms >= 0 && ms <= SLOW_MS_MAX;
    expect(isDelay, 'The delay of cluster.slow()', ms, 'a number of milliseconds, at most one day');
    return this.injectAt('slow', [target, ms], (engine, name) => engine.slow(name, ms));
  }

  /**
   * Sets a replica's clock `ms` milliseconds ahead of the others, or behind them if `ms` is negative. The maximum skew is a sixth of
   * `heartbeatMs`: 250 ms by default.
   *
   * @throws TypeError if there is no such target
   */
  skewClock(target: ClusterTarget, ms: number): void {
    const name = targetName('skewClock', target);
    return this.control('skewClock', [target, ms], (session) => {
      const most = session.use((engine) => engine.skewMaxMs());
      const isSkew = typeof ms === 'number' && ms >= -most && ms <= most;
      expect(isSkew, 'The time of cluster.skewClock()', ms, `a number of milliseconds from -${most} to ${most}`);
      inject(session, 'skewClock', name, (engine) => engine.skewClock(name, ms));
    });
  }

  /**
   * Makes a replica the leader of its partition. The current leader hands over, so requests do not wait for an election.
   *
   * @throws TypeError if there is no such replica
   */
  promote(id: number): void {
    expect(typeof id === 'number', 'The argument of cluster.promote()', id, 'a replica ID');
    return this.injectAt('promote', [id], (engine, name) => engine.promote(name));
  }

  /**
   * Splits a partition into two with about equal item counts. Items with the same partition key stay together.
   *
   * @throws TypeError if there is no such partition, or if all its items have the same partition key
   */
  split(partition: number): void {
    // The engine would truncate it to 32 bits.
    const isId = Number.isInteger(partition) && partition >>> 0 === partition;
    expect(isId, 'The argument of cluster.split()', partition, 'a partition ID');
    return this.control('split', [partition], (session) => {
      if (session.change((engine) => engine.split(partition))) return;
      const ids = this.describe().partitions.map(({ id }) => id);
      throw new TypeError(`cluster.split(): unknown partition ${partition}; available: ${ids.join(', ') || 'none'}`);
    });
  }

  /**
   * Returns the id of the leader of the partition that holds a key, in a table, a GSI or a vector index. Without a key, it is the first
   * partition. During an election, it is the previous leader. Values may be plain or in DynamoDB JSON.
   *
   * @throws TypeError if there is no such table or index, or if the key has no partition key
   */
  leaderOf(table: string, key?: object, index?: string): number {
    const areNames = typeof table === 'string' && (index === undefined || typeof index === 'string');
    if (!areNames) throw new TypeError('cluster.leaderOf() expects a table name, and optionally a key and an index name');
    const values = keyValues(key);
    return this.control('leaderOf', [table, values, index], (session) => {
      const leader = session.inspect((engine) => engine.leaderOf(table, index, values));
      if (leader === undefined) throw noPlace(table, index);
      return leader;
    });
  }

  /**
   * Resolves when every partition has a leader and three replicas that are up and have its data. A virtual clock advances as needed.
   * Rejects after two minutes of the database's time, or after 80 heartbeats if that is longer.
   */
  async recovered(): Promise<void> {
    return this.control('recovered', [], (session) => whenRecovered(session, this.heartbeatMs));
  }

  /**
   * Injects random faults for ten seconds: crashed and paused replicas, cut and slow links, and a lost coordinator. The same seed gives
   * the same faults; by default it is random. Requests wait instead of failing, except transactions in flight when their coordinator is
   * lost. Resolves with the seed once all faults are healed and the cluster has recovered.
   *
   * A seed reproduces its faults on a virtual clock. To search for bugs in an application, use `shake()` of `snowglobe/testing`.
   *
   * @throws TypeError for invalid options
   */
  async shake(options?: ShakeClusterOptions): Promise<number> {
    const checked = chaosOptions(options);
    const run = (session: Session): Promise<number> =>
      shakeCluster(this, checked, (ms) => session.sleepUntil(session.inspect((engine) => engine.now()) + ms));
    return this.backend.control('cluster.shake', [{ seed: checked.seed }], run, checked.onFault);
  }

  private control<Result>(method: Method, args: readonly unknown[], run: (session: Session) => Result): Result {
    this.backend.check();
    return this.backend.control(`cluster.${method}`, args, run);
  }

  /** Injects a fault whose target is the first argument. */
  private injectAt(method: Method, args: readonly unknown[], fault: (engine: Engine, name: string) => boolean): void {
    const name = targetName(method, args[0]);
    return this.control(method, args, (session) => inject(session, method, name, (engine) => fault(engine, name)));
  }

  /** Ends a fault. Without a target it ends everywhere, even if there is no replica yet. */
  private clearAt(method: Method, target: unknown, clear: (engine: Engine, name: string) => boolean): void {
    if (target !== undefined) return this.injectAt(method, [target], clear);
    return this.control(method, [], (session) => void session.change((engine) => clear(engine, '')));
  }
}

type Method = (typeof controlMethods.cluster)[number];

function inject(session: Session, method: Method, names: string, fault: (engine: Engine) => boolean): void {
  if (!session.change(fault)) throw unknownTarget(method, names, session.describe());
}

function checkInspectable(backend: Backend): void {
  backend.check();
  if (backend.hasCoreOwner)
    throw missingFeature('db.cluster', "the tab or worker that owns the database must import 'snowglobe'");
}

function noPlace(table: string, index?: string): TypeError {
  return new TypeError(`unknown ${index === undefined ? '' : `index ${index} of `}table ${table}`);
}
