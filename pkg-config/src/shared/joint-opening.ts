// The concurrent requests of a cold Worker share one opening. They cannot await the same promise, so one request opens the database while
// the others poll, and another starts over if it is cancelled.

import type { Settings } from '../options/options.js';
import { isStorageAdapter } from '../storage/adapter.js';
import { storeIdentity } from '../storage/object-store.js';
import { RequestDriver } from './request-driver.js';

interface Database {
  flush(): Promise<void>;
  close(): Promise<void>;
}

/** The latest incomplete opening of each database, by store and name. */
const openings = new WeakMap<object, Map<string, JointOpening<Database>>>();

/** Calls `open`, unless another request is opening the same shared database with equal options. */
export async function openJointly<Db extends Database>(
  settings: Settings,
  given: object | undefined,
  open: () => Promise<Db>,
): Promise<Db> {
  const { storage, name } = settings;
  if (!isStorageAdapter(storage) || typeof storage.create !== 'function' || storage.isExclusive === true) return open();
  // A read-only database that reads on demand serves only one request.
  if (settings.readOnly && Number.isFinite(settings.cacheBytes)) return open();
  const [client, place] = storeIdentity(storage);
  const key = JSON.stringify([place, name]);
  const known = openings.get(client) ?? new Map<string, JointOpening<Database>>();
  // Each request has closures of its own, and only one upgrade to a version runs anyway.
  const options = { ...given, storage: undefined, upgrade: typeof settings.upgrade };
  const current = known.get(key) as JointOpening<Db> | undefined;
  const opening: JointOpening<Db> =
    current !== undefined && isEqual(current.options, options)
      ? current
      : new JointOpening(options, () => known.get(key) === opening && known.delete(key));
  openings.set(client, known.set(key, opening));
  return (await opening.join(open)) ?? openJointly(settings, given, open);
}

class JointOpening<Db extends Database> {
  readonly #driver = new RequestDriver();
  #outcome: PromiseSettledResult<Db> | undefined;
  #callers = 0;
  readonly #handles = new Set<Db>();
  #isClosed = false;

  constructor(
    readonly options: object,
    private readonly onSettled: () => void,
  ) {}

  /** Resolves with undefined if the other callers have already closed the database. */
  async join(open: () => Promise<Db>): Promise<Db | undefined> {
    this.#callers += 1;
    await this.#driver.attend({ drive: () => this.#open(open) }, () => this.#outcome !== undefined);
    const outcome = this.#outcome!;
    if (outcome.status === 'rejected') throw outcome.reason;
    if (this.#isClosed) return undefined;
    return this.#callers === 1 ? outcome.value : this.#handleOf(outcome.value);
  }

  async #open(open: () => Promise<Db>): Promise<void> {
    const [outcome] = await Promise.allSettled([open()]);
    this.#outcome ??= outcome;
    this.onSettled();
    // A request that was taken for cancelled may have been only slow.
    if (outcome !== this.#outcome && outcome.status === 'fulfilled') await outcome.value.close().catch(() => {});
  }

  /** The database stays open until every caller has closed its handle. */
  #handleOf(db: Db): Db {
    const handle: Db = Object.create(db);
    handle.close = async () => {
      // It fails if the database was deleted. Each write reports its own failure.
      if (this.#handles.delete(handle) && this.#handles.size > 0) return db.flush().catch(() => {});
      this.#isClosed = this.#handles.size === 0;
      if (this.#isClosed) await db.close();
    };
    this.#handles.add(handle);
    return handle;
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
