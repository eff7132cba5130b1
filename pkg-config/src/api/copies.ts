// Copies of a session's database: forks, views of the past and snapshots. None of them shows a change that is not stored.
// A write that is still in the simulated network is no change yet, and a fork executes it itself.

import { joined } from '../base/bytes.js';
import type { Clock } from '../base/clock.js';
import { type Ambiguity, describeAmbiguity } from '../base/restore-point.js';
import { isTrap } from '../base/trap.js';
import type { Bytes } from '../base/types/bytes.js';
import type { Backend } from '../database/engine/backend.js';
import { jobBreather } from '../database/engine/breathers.js';
import type { Engine } from '../database/engine/engine.js';
import { Loader, loaders } from '../database/engine/loader.js';
import { Pending } from '../database/engine/pending.js';
import { setNames } from '../database/engine/restore-state.js';
import { ownHandle, schemaState, setSchemaState } from '../database/engine/schema-version.js';
import type { Session } from '../database/engine/session.js';
import { isPausedBy, TEMPLATE_TTL, templateTtl } from '../database/engine/template-ttl.js';
import type { LocalDatabase } from '../database/owner/local-database.js';
import { Positions } from '../database/streams/positions.js';
import { inMemory } from '../deployments/deployment.js';
import { preamblesOf } from '../deployments/snapshot-preamble.js';

export interface Copy {
  readonly local: LocalDatabase;
  readonly clock: Clock;
}

/** Takes a copy, and returns it once its state is stored. If that fails, the copy is of the last stored state. */
async function storedCopy<Taken extends { free(): void } | undefined>(
  session: Session,
  take: (engine: Engine) => Taken,
): Promise<Taken> {
  for (;;) {
    session.check();
    const taken = session.inOrder(() => {
      const state = session.storageState();
      if (state?.isTaken === true) throw session.unavailable(state.error);
      const copy = session.use(take);
      return { copy, stored: session.whenStored('state') };
    });
    const { copy, stored } = taken instanceof Pending ? await taken.promise() : taken;
    try {
      await stored;
      return copy;
    } catch {
      if (!session.hasFailed) copy?.free();
    }
  }
}

/** Lets a copy read the stored rows of its origin. Returns its loader, if there are any. */
export function shareStorage({ loader }: Session, copy: Engine): Loader | undefined {
  if (loader !== undefined) loaders.set(copy, new Loader(copy, loader.source, loader.pauses));
  return loaders.get(copy);
}

/** Loads the stored rows of a copy if they fit in memory, because it may outlive its origin. */
async function pin(copy: Engine): Promise<void> {
  const loader = loaders.get(copy);
  await loader?.until(() => {
    loader.throwIfUnavailable();
    return copy.pin() || undefined;
  });
}

async function pinned(session: Session, copy: Engine): Promise<LocalDatabase> {
  shareStorage(session, copy);
  try {
    await pin(copy);
  } catch (error) {
    if (!isTrap(error)) copy.free();
    session.check();
    throw error;
  }
  return inMemory(session.module, copy);
}

/** The views of each session that read on demand. One that the application has dropped must not retain stored data. */
const lazyViews = /* @__PURE__ */ new WeakMap<Session, WeakRef<Engine>[]>();

/** Lets a view read on demand, and loads it only if it is still open when its origin closes. */
function pinnedAtClose(session: Session, view: Engine): LocalDatabase {
  shareStorage(session, view);
  const isOpen = (engine?: Engine): engine is Engine => engine !== undefined && !loaders.get(engine)!.isStopped;
  const views = [...(lazyViews.get(session) ?? []).filter((other) => isOpen(other.deref())), new WeakRef(view)];
  lazyViews.set(session, views);
  session.beforeClose = async () => {
    for (const reference of views) {
      const engine = reference.deref();
      // The view's own reads report a failure.
      if (isOpen(engine) && !session.hasFailed) await pin(engine).catch(() => {});
    }
  };
  return inMemory(session.module, view);
}

/** A fork of an engine, with its schema version. */
export function forkEngine(engine: Engine): Engine {
  const [fork, state] = [engine.fork(), schemaState(engine)];
  if (state.target > 0) setSchemaState(fork, state);
  // No upgrade would end its pause.
  fork.allowSweeps(true, engine.pausedTables());
  return fork;
}

/** For a fork that was made from a snapshot, which does not say whose TTL is paused. */
export async function inheritPauses(origin: Backend, fork: Session): Promise<void> {
  if (fork.use((engine) => engine.ttlTables()).length === 0) return;
  fork.use((engine) => engine.allowSweeps(false, []));
  // A fork may outlive its origin.
  const facts = await new Positions(origin).run({ action: 'list', source: TEMPLATE_TTL }).catch(() => []);
  fork.change((engine) => {
    setNames(engine, TEMPLATE_TTL, facts);
    const { declaredTtl = [] } = ownHandle(engine);
    const paused = templateTtl(engine).flatMap((setting) => (isPausedBy(declaredTtl, setting) ? setting.table : []));
    engine.allowSweeps(true, paused);
  });
}

export async function forkOf(session: Session): Promise<Copy> {
  const clock = session.clock.fork();
  return {
    local: await session.loads.holdStorage(async () => pinned(session, await storedCopy(session, forkEngine))),
    clock,
  };
}

/**
 * @param isPermanent whether the session keeps its storage until it is closed. An eviction or a failover leaves no time to load the view.
 * @throws RangeError if the time is in the future, ambiguous, or outside the PITR history of every table
 */
export async function pastOf(session: Session, ms: number, isPermanent: boolean, occurrence?: number): Promise<Copy> {
  const time = new Date(ms).toISOString();
  if (ms > session.time()) throw new RangeError(`${time} is in the future: db.at() requires a past time`);
  // An idle engine may not know yet that the clock was set back.
  if (session.clock.isReal) session.tick();
  let ambiguity: Ambiguity | undefined;
  const engine = await storedCopy(session, (present) => {
    try {
      return present.at(Math.floor(ms / 1000), occurrence);
    } catch (error) {
      if (!Array.isArray(error)) throw error;
      ambiguity = [error[0] * 1000, error[1] * 1000, error[2], error[3]];
      return undefined;
    }
  });
  if (ambiguity !== undefined) throw new RangeError(describeAmbiguity(ms, ambiguity));
  if (engine === undefined) {
    throw new RangeError(
      `No table has history for ${time}; the database's time is ${new Date(session.time()).toISOString()}. ` +
        'History starts when point-in-time recovery is enabled, or when the database is opened with the option history',
    );
  }
  const clock = session.clock.fork();
  const isLazy = isPermanent && session.isOpen && session.loader !== undefined;
  return {
    local: isLazy ? pinnedAtClose(session, engine) : await session.loads.holdStorage(() => pinned(session, engine)),
    clock,
  };
}

/** A snapshot whose chunks are read on demand. */
export interface SnapshotChunks {
  /** Empty after the last. */
  readonly next: () => Promise<Bytes>;
  /** Releases the snapshot. */
  readonly end: () => void;
}

export async function beginSnapshot(session: Session): Promise<SnapshotChunks> {
  let first: Uint8Array[] = [];
  const job = await storedCopy(session, (engine) => {
    first = preamblesOf(schemaState(engine));
    return engine.startSnapshot();
  });
  const breathe = jobBreather(session.loader?.pauses);
  let isEnded = false;
  return {
    async next(): Promise<Bytes> {
      const chunk = first.shift() ?? (await session.useLoaded(() => (isEnded ? new Uint8Array(0) : job.nextPiece())));
      await breathe(chunk.length);
      // The engine's chunks are copies, but wasm-bindgen does not declare their buffer.
      return chunk as Bytes;
    },
    end(): void {
      if (!isEnded && !session.hasFailed) job.free();
      isEnded = true;
    },
  };
}

export async function collected({ next, end }: SnapshotChunks): Promise<Bytes> {
  const chunks: Bytes[] = [];
  try {
    for (let chunk = await next(); chunk.length > 0; chunk = await next()) chunks.push(chunk);
  } finally {
    end();
  }
  return joined(chunks);
}

/** The snapshot from which another thread, or the core entry, makes a fork or a view. It is never encrypted. */
export const plainSnapshot = (backend: Backend): Promise<Uint8Array> =>
  backend.control('database.snapshot', [], async (session) => collected(await beginSnapshot(session)));
