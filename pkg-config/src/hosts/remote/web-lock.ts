// The Web Lock of a database: who holds it owns the database.

interface LockOptions {
  readonly signal?: AbortSignal;
  readonly steal?: boolean;
}

export interface LockManagerLike {
  request(name: string, options: LockOptions, callback: () => Promise<void>): Promise<void>;
  query(): Promise<{ readonly held?: readonly { readonly name?: string; readonly clientId?: string }[] }>;
}

/** A lock that is held. */
export interface HeldLock {
  release(): void;
  /** Resolves if somebody else takes the lock away. */
  readonly lost: Promise<void>;
}

/** The locks of this host; undefined where there are none, as on pages that came over plain HTTP. */
export function hostLocks(): LockManagerLike | undefined {
  return (globalThis.navigator as { locks?: LockManagerLike } | undefined)?.locks;
}

/** Resolves when the lock is held. @throws what the browser throws, an `AbortError` among them once `signal` says so */
export function holdLock(locks: LockManagerLike, name: string, options: LockOptions = {}): Promise<HeldLock> {
  return new Promise((resolve, reject) => {
    const { promise: held, resolve: release } = Promise.withResolvers<void>();
    const { promise: lost, resolve: lose } = Promise.withResolvers<void>();
    let isGranted = false;
    locks
      .request(name, options, () => {
        isGranted = true;
        resolve({ release, lost });
        return held;
      })
      .catch((cause: unknown) => (isGranted ? lose() : reject(cause)));
  });
}

/** Whether any page or worker of this origin holds a lock. */
export async function isHeld(locks: LockManagerLike, name: string): Promise<boolean> {
  const { held = [] } = await locks.query();
  return held.some((lock) => lock.name === name);
}
