// Excludes other tabs by a Web Lock. It is held only while it has users, so an idle tab that is frozen blocks no other.

import type { Mutex } from '../../database/streams/mutex.js';
import { type HeldLock, holdLock, hostLocks } from './web-lock.js';

/** `scope` identifies the database. */
export function tabMutex(name: string, scope: string): Mutex {
  const locks = hostLocks();
  if (locks === undefined) throw new Error('An exclusive subscription needs Web Locks, which require a secure context');
  let users = 0;
  let lock: Promise<HeldLock>;
  return {
    tenure: 0,
    async acquire() {
      if (users++ === 0) lock = holdLock(locks, `${name}/${scope}`);
      await lock;
      return true;
    },
    release: () => --users === 0 && lock.then(({ release }) => release()),
  };
}
