// The callers of a joint opening use one engine. Each has its own subscriptions, live queries and event handlers, which end when it closes.

import { DatabaseClosedError } from '../base/errors.js';
import type { Backend } from '../database/engine/backend.js';
import type { VersionChangeSignal } from '../database/owner/version-change.js';
import type { DatabaseHandle, OpenDatabase } from './deployment.js';

interface Caller {
  readonly versionChange: VersionChangeSignal;
  onRewind?: (isRollback?: boolean) => void;
}

export class JointInstance {
  /** Set by the last caller that closes. */
  isClosed = false;
  readonly #callers = new Set<Caller>();

  constructor(private readonly handle: DatabaseHandle) {
    const { versionChange, opened } = handle;
    const [onFire, onRewind] = [versionChange.onFire, opened.shared?.onRewind];
    versionChange.onFire = () => {
      for (const caller of this.#callers) caller.versionChange.onFire?.();
      onFire?.();
    };
    opened.onRewind?.((isRollback) => {
      for (const caller of this.#callers) caller.onRewind?.(isRollback);
      onRewind?.(isRollback);
    });
  }

  /** The resources for one more caller. */
  open(): OpenDatabase {
    const { opened, versionChange, db } = this.handle;
    const handlers = new Registrations();
    const caller: Caller = {
      versionChange: overriding(versionChange, { onFire: undefined, on: (handler) => handlers.add(versionChange.on(handler)) }),
    };
    this.#callers.add(caller);
    return {
      ...opened,
      backend: closableBackend(opened.backend),
      events: overriding(opened.events, { on: (event, handler) => handlers.add(opened.events.on(event, handler)) }),
      versionChange: caller.versionChange,
      onRewind: (listener) => {
        caller.onRewind = listener;
      },
      close: async () => {
        // That event closes the instance, and its handlers may not have run yet.
        if (versionChange.event !== undefined) return;
        this.#callers.delete(caller);
        this.isClosed = this.#callers.size === 0;
        // A flush fails if the database was deleted. Each write reports its own failure.
        await (this.isClosed ? db.close() : opened.backend.flush(true).catch(() => {})).finally(() => handlers.clear());
      },
    };
  }
}

/** Draining the result rejects its later requests and ends its live queries, and leaves `backend` open. */
function closableBackend(backend: Backend): Backend {
  const queries = new Registrations();
  let isClosed = false;
  const check = (): void => {
    if (isClosed) throw new DatabaseClosedError();
    backend.check();
  };
  return overriding(backend, {
    check,
    get isOpen() {
      return !isClosed && backend.isOpen;
    },
    control(name, ...rest) {
      // A stream handler may return, and advance its position, while the database is closing.
      if (name !== 'database.position') check();
      return backend.control(name, ...rest);
    },
    async flush(isInternal) {
      check();
      await backend.flush(isInternal);
    },
    subscribe: (...query) => queries.add(backend.subscribe(...query)),
    // The opening has configured the sessions.
    onSession() {},
    async drain() {
      isClosed = true;
      queries.clear();
    },
  });
}

class Registrations {
  readonly #removers = new Set<() => void>();

  add(remove: () => void): () => void {
    this.#removers.add(remove);
    return () => {
      if (this.#removers.delete(remove)) remove();
    };
  }

  clear(): void {
    for (const remove of this.#removers) remove();
    this.#removers.clear();
  }
}

/** Forwards all other members to `target`. Unlike a prototype, that keeps its state in one place and works with private fields. */
function overriding<Target extends object>(target: Target, overrides: NoInfer<Partial<Target>>): Target {
  const ownerOf = (key: PropertyKey): object => (Object.hasOwn(overrides, key) ? overrides : target);
  return new Proxy(target, {
    get(_, key) {
      const member: unknown = Reflect.get(ownerOf(key), key);
      return typeof member === 'function' ? member.bind(target) : member;
    },
    set: (_, key, value) => Reflect.set(ownerOf(key), key, value),
  });
}
