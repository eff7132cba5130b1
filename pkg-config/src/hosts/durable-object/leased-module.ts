// The wasm module as one loaded database sees it. Every engine and job that is created through it belongs to the database's lease, so the
// registry can free them all at any time, also in the middle of a load or a checkpoint.

import { isTrap } from '../../base/errors.js';
import type { EngineModule } from '../../database/engine/engine.js';
import type { Handle, Lease } from './lease.js';

type Method = (...args: unknown[]) => unknown;

/** They return databases of their own, which outlive the lease. */
const FORKS = new Set<PropertyKey>(['fork', 'at']);
/** They are called during cleanup, where nothing would catch an error. */
const CLEANUP = new Set<PropertyKey>(['free', 'revision', 'isSaved', 'refuseWrites']);

const originals = new WeakMap<object, object>();

/** The object behind a leased one. Unlike that, it has no reference to the lease's owner. */
export const unleased = <T extends object>(leased: T): T => originals.get(leased) as T;

const isHandle = (value: unknown): value is Handle => typeof (value as Partial<Handle> | undefined)?.__wbg_ptr === 'number';

/** `revoked` is called on each use after the lease was revoked, and returns the error. `options` are added to those of each engine. */
export function leasedModule(lease: Lease, options: object, revoked: () => Error): EngineModule {
  const enter = (call: () => unknown): unknown => {
    lease.touch();
    lease.depth += 1;
    try {
      return call();
    } catch (error) {
      if (isTrap(error)) lease.noteTrap();
      throw error;
    } finally {
      lease.depth -= 1;
    }
  };

  const track = (handle: Handle): Handle => {
    const invoke = (name: PropertyKey, args: unknown[]): unknown => {
      if (lease.isRevoked) {
        const error = revoked();
        if (CLEANUP.has(name)) return undefined;
        throw error;
      }
      try {
        const result = enter(() => (Reflect.get(handle, name) as Method).apply(handle, args));
        return isHandle(result) && !FORKS.has(name) ? track(result) : result;
      } finally {
        if (handle.__wbg_ptr === 0) lease.handles.delete(handle);
      }
    };
    const methods = new Map<PropertyKey, Method>();
    const leased = new Proxy(handle, {
      get(_handle, name) {
        const known = methods.get(name);
        if (known !== undefined) return known;
        const descriptor = Object.getOwnPropertyDescriptor(Object.getPrototypeOf(handle), name);
        if (descriptor?.get !== undefined && lease.isRevoked) throw revoked();
        if (typeof descriptor?.value !== 'function') return Reflect.get(handle, name);
        const method: Method = (...args) => invoke(name, args);
        methods.set(name, method);
        return method;
      },
    });
    lease.handles.add(handle);
    originals.set(leased, handle);
    return leased;
  };

  /** The last argument of each constructor is the engine's options. */
  const tracked = <Class extends object>(Class: Class): Class =>
    new Proxy(Class, {
      construct(target, args: object[]) {
        if (lease.isRevoked) throw revoked();
        const all = [...args.slice(0, -1), { ...args.at(-1), ...options }];
        return track(enter(() => Reflect.construct(target as Method, all)) as Handle);
      },
    });

  const { module } = lease.terms;
  const { stored, archive } = module;
  return {
    ...module,
    Engine: tracked(module.Engine),
    RestoreJob: tracked(module.RestoreJob),
    ...(archive?.ShardReader && { archive: { ...archive, ShardReader: tracked(archive.ShardReader) } }),
    ...(stored && { stored: { ...stored, ReplayJob: tracked(stored.ReplayJob), RecoveryJob: tracked(stored.RecoveryJob) } }),
  };
}
