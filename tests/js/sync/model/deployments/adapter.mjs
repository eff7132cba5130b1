// Each replica is one process on a custom storage adapter.

import { scaled } from '../../../../support/scale.mjs';
import { Disk } from '../../../model/disk.mjs';
import { OBSTACLES } from '../obstacles.mjs';
import { STEPS } from '../steps.mjs';
import { FAULTS, SETTINGS } from '../world.mjs';

class Device {
  #disk;
  #onStorageCall;

  constructor(world) {
    this.#disk = new Disk({
      config: world.config,
      random: world.random,
      check: (holds, message) => world.check(holds, message),
      detail: (line) => world.detail(line),
      noteStorageCall: () => this.#onStorageCall?.(),
      deployment: { quotaError: () => new world.product.StorageError('full', 'the quota is exceeded') },
    });
  }

  start(name, onStorageCall) {
    const { adapter, kill } = this.#disk.connect(name);
    this.#onStorageCall = onStorageCall;
    return {
      options: { storage: adapter },
      run: (call) => call(),
      whenRunning() {},
      isFrozen: () => false,
      kill(db) {
        kill();
        // Frees the engine's memory.
        db?.close().catch(() => {});
      },
    };
  }

  /** Returns the function that ends the fault. */
  inject(kind) {
    const disk = this.#disk;
    const outage = { prefix: '', kind: kind === 'full' ? 'quota' : kind };
    disk.outages.add(outage);
    if (kind === 'full') disk.quotaBytes = disk.bytes + 500;
    return () => {
      disk.outages.delete(outage);
      if (kind === 'full') disk.quotaBytes = Infinity;
    };
  }

  limitSpace(freeBytes) {
    this.#disk.quotaBytes = this.#disk.bytes + freeBytes;
  }

  isHealthy() {
    return this.#disk.outages.size === 0 && this.#disk.quotaBytes === Infinity;
  }

  drain() {}

  /** Resolves with false if an outage prevents it. */
  async copyTo(other) {
    const [source, target] = [this, other].map((device) => device.#disk.connect('the copy').adapter);
    try {
      for (const key of await source.list('')) await target.put(key, await source.get(key));
      return true;
    } catch (error) {
      if (error.name !== 'DiskError') throw error;
      return false;
    }
  }
}

export default class Adapter {
  static seeds = scaled([0, 1, 4, 5, 7, 8, 10, 13, 14, 17, 18, 20, 21, 23, 25, 27, 29, 30, 42, 47, 53], 64);
  static features = { relaxed: 0.2, clones: 0.3 };
  static periodicFeatures = (seed) => seed % 32 === 23 && { quotas: true, revocations: false, subscriptionChanges: false };
  /** What those seeds must reach, by the names given to `world.count()`. */
  static coverage = [
    ...Object.keys(FAULTS),
    ...Object.keys(OBSTACLES),
    ...SETTINGS,
    ...Object.keys(STEPS).filter((name) => !['openTab', 'freeze'].includes(name)),
    ...['AccessDenied', 'ConditionalCheckFailed', 'DependencyRejected', 'Validation', 'Withdrawn'].map(
      (name) => `${name}Exception`,
    ),
    ...['NotLoaded', 'NotSubscribed', 'Unauthorized', 'UnsavedWrites', 'UpgradeRequired'].map((name) => `${name}Exception`),
    ...['single writes', 'batch writes', 'transaction writes', 'subscribes', 'unsubscribes', 'crashes'].map(
      (what) => `${what} during a round`,
    ),
    ...['full', 'down', 'flaky', 'slow'].map((kind) => `${kind} storages`),
    ...['busy', 'more'].map((state) => `pulls that end with ${state}`),
    ...['crashes', 'outages'].map((what) => `${what} during an installation`),
    ...['loaded', 'denied'].map((state) => `${state} partitions beside an obstacle`),
    ...['pushes', 'pulls'].map((kind) => `oversized ${kind}`),
    ...['applied', 'stuck'].map((kind) => `withdrawals of ${kind} writes`),
    ...['items', 'log', 'rule', 'proxy'].map((kind) => `partition faults of the ${kind}`),
    ...['with', 'without'].map((result) => `compared loads ${result} a proof`),
    ...['local writes', 'server writes', 'direct writes', 'restores', 'revocations', 'crashes'].map(
      (what) => `${what} during a load`,
    ),
    ...['before', 'behind'].map((side) => `pending writes ${side} a cursor`),
    'accepted writes that await their items',
    ...['finds', 'creates'].map((result) => `items that get-or-create ${result}`),
    'restores with a new stream',
    'loads that start over',
    'pending transactions across a cursor',
    'stale parts',
    'applied writes of clones',
    'applied writes sent again',
    'conflicts with a partial commit',
    'current partitions beside a brief fault',
    'denied partitions',
    'dismissals',
    'failed pages',
    'incremental pages',
    'live results',
    'lost races for a head or receipt',
    'partitions that are held back',
    'reloads despite a cursor',
    'reloads for lack of space',
    'repeated tokens',
    'sign-outs',
    'stale partitions',
    'throttled rounds',
    'transactions across partitions',
    'unsubscribed partitions with pending writes',
    'views with pending writes',
    'writes lost to a restore',
    'writes sent after an upgrade',
    'writes that wait for a partition',
    'writes with an unknown outcome',
  ];

  constructor(world) {
    this.device = () => new Device(world);
    Object.assign(world.config, {
      hasLock: world.chance(0.8),
      hasAppend: world.chance(0.6),
      storageMs: world.random.pick([0, 0, 2, 10]),
    });
  }

  /** Runs code of the test or the server. */
  run(call) {
    return call();
  }
}
