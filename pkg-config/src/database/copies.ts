// Copies of a session's database: forks, views of the past and snapshots. None of them shows a change that is not stored.
import { joined } from '../base/bytes.js';
import type { Clock } from '../base/clock.js';
import { breather } from '../base/host-timers.js';
import type { Engine } from '../engine/engine.js';
import type { Session } from '../engine/session.js';
import type { LocalDatabase } from '../persistence/local-database.js';
import { inMemory } from './open.js';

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
    const state = session.storageState();
    if (state?.isTaken === true) throw session.unavailable(state.error);
    const copy = session.use(take);
    try {
      await session.whenStored('state');
      return copy;
    } catch {
      if (!session.hasFailed) copy?.free();
    }
  }
}

export async function forkOf(session: Session): Promise<Copy> {
  const clock = session.clock.fork();
  return { local: inMemory(session.module, await storedCopy(session, (engine) => engine.fork())), clock };
}

/** @throws RangeError if the time is in the future, or outside the PITR history of every table */
export async function pastOf(session: Session, ms: number): Promise<Copy> {
  const time = new Date(ms).toISOString();
  if (ms > session.time()) throw new RangeError(`${time} is in the future: db.at() requires a past time`);
  const engine = await storedCopy(session, (present) => present.at(Math.floor(ms / 1000)));
  if (engine === undefined) {
    throw new RangeError(
      `No table has history for ${time}; the database's time is ${new Date(session.time()).toISOString()}. ` +
        'History starts when point-in-time recovery is enabled, or when the database is opened with the option history',
    );
  }
  return { local: inMemory(session.module, engine), clock: session.clock.fork() };
}

export async function snapshotOf(session: Session): Promise<Uint8Array> {
  const job = await storedCopy(session, (engine) => engine.startSnapshot());
  const chunks: Uint8Array[] = [];
  const breathe = breather();
  try {
    for (let chunk = job.nextPiece(); chunk !== undefined; chunk = session.use(() => job.nextPiece())) {
      chunks.push(chunk);
      await breathe(chunk.length);
    }
  } finally {
    if (!session.hasFailed) job.free();
  }
  return joined(chunks);
}
