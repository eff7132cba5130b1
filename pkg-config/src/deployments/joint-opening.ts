// The concurrent requests of a cold Worker share one opening. They cannot await the same promise, so one request opens the database while
// the others poll, and another starts over if it is cancelled.

import type { Settings } from '../database/options/options.js';
import { RequestDriver } from '../database/shared-log/request-driver.js';
import type { SharedStorage } from '../database/storage/adapter.js';
import { storeIdentity } from '../hosts/object-stores/object-store.js';
import type { DatabaseHandle, OpenDatabase } from './deployment.js';
import { JointInstance } from './joint-instance.js';

type Database = DatabaseHandle['db'];

/** The latest incomplete opening of each database, by store and name. */
const openings = new WeakMap<object, Map<string, JointOpening>>();

/** Calls `open`, unless another request is opening the same shared database with equal options. Then each gets its database from `wrap`. */
export async function openJointly(
  settings: Settings,
  given: object | undefined,
  open: () => Promise<DatabaseHandle>,
  wrap: (opened: OpenDatabase) => Database,
): Promise<Database> {
  const { storage, name } = settings as Settings & { storage: SharedStorage };
  if (storage.isExclusive === true) return (await open()).db;
  // A read-only database that reads on demand serves only one request.
  if (settings.readOnly && Number.isFinite(settings.cacheBytes)) return (await open()).db;
  const [client, place] = storeIdentity(storage);
  const key = JSON.stringify([place, name]);
  const known = openings.get(client) ?? new Map<string, JointOpening>();
  // Each request has closures of its own, and only one upgrade to a version runs anyway.
  const options = { ...given, storage: undefined, onRequest: undefined, upgrade: typeof settings.upgrade };
  const current = known.get(key);
  const opening: JointOpening =
    current !== undefined && isEqual(current.options, options)
      ? current
      : new JointOpening(options, () => known.get(key) === opening && known.delete(key));
  openings.set(client, known.set(key, opening));
  return (await opening.join(open, wrap)) ?? openJointly(settings, given, open, wrap);
}

class JointOpening {
  readonly #driver = new RequestDriver();
  #outcome: PromiseSettledResult<DatabaseHandle> | undefined;
  #callers = 0;
  #instance: JointInstance | undefined;

  constructor(
    readonly options: object,
    private readonly onSettled: () => void,
  ) {}

  /** Resolves with undefined if the other callers have already closed the database. */
  async join(open: () => Promise<DatabaseHandle>, wrap: (opened: OpenDatabase) => Database): Promise<Database | undefined> {
    this.#callers += 1;
    await this.#driver.attend({ drive: () => this.#open(open) }, () => this.#outcome !== undefined);
    const outcome = this.#outcome!;
    if (outcome.status === 'rejected') throw outcome.reason;
    if (this.#callers === 1) return outcome.value.db;
    this.#instance ??= new JointInstance(outcome.value);
    return this.#instance.isClosed ? undefined : wrap(this.#instance.open());
  }

  async #open(open: () => Promise<DatabaseHandle>): Promise<void> {
    const [outcome] = await Promise.allSettled([open()]);
    this.#outcome ??= outcome;
    this.onSettled();
    // A request that was taken for cancelled may have been only slow.
    if (outcome !== this.#outcome && outcome.status === 'fulfilled') await outcome.value.db.close().catch(() => {});
  }
}

/** Compares plain data by value, and everything else by identity. */
function isEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (a instanceof ArrayBuffer && b instanceof ArrayBuffer) return isEqual(new Uint8Array(a), new Uint8Array(b));
  if (!isPlain(a) || !isPlain(b) || Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)) return false;
  return Object.keys({ ...a, ...b }).every((key) => isEqual(a[key], b[key]));
}

const isPlain = (value: unknown): value is Record<string, unknown> =>
  Array.isArray(value) || value instanceof Uint8Array || Object.getPrototypeOf(value ?? 0) === Object.prototype;
