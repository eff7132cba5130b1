// The wasm module as one loaded database sees it. Every engine and job that is created through it belongs to the database's lease, so the
// registry can free them all at any time, also in the middle of a load or a checkpoint.

import { isTrap } from '../../base/trap.js';
import type { EngineModule } from '../../database/engine/engine.js';
import type { DirectSource } from '../../database/engine/stored-format.js';
import type { Handle, Lease } from './lease.js';
import { registry } from './registry.js';

type Method = (...args: unknown[]) => unknown;

/** They return databases of their own, which outlive the lease. */
const FORKS = new Set<PropertyKey>(['fork', 'at']);
/** They are called during cleanup, where nothing would catch an error. */
const CLEANUP = new Set<PropertyKey>(['free', 'revision', 'isSaved', 'refuseWrites']);
/** They are part of a task or a storage operation, which has noted its time. In workerd, reading the clock is a call into the runtime. */
const UNTIMED =
  /^(call|awaits|begin|poll|complete|revision|isSaved|cleanupDue|hasPostponed|next(Deadline|Sweep)|(settle|hold|release)Receipt)$/;

/** Stands in for a handle, and has its methods. */
interface Leased {
  readonly [HANDLE]: Handle & Record<PropertyKey, unknown>;
  readonly [LEASE]: Lease;
  readonly [REVOKED]: () => Error;
  [SOURCE]?: DirectSource;
}

const HANDLE = Symbol();
const LEASE = Symbol();
const REVOKED = Symbol();
const SOURCE = Symbol();

/** The object behind a leased one. Unlike that, it has no reference to the lease's owner. */
export const unleased = <T extends object>(leased: T): T => (leased as unknown as Leased)[HANDLE] as T;

const isHandle = (value: unknown): value is Handle =>
  typeof value === 'object' && typeof (value as Partial<Handle> | null)?.__wbg_ptr === 'number';

function enter(lease: Lease, call: () => unknown, atMs?: number): unknown {
  lease.touch(atMs);
  lease.depth += 1;
  try {
    return call();
  } catch (error) {
    if (isTrap(error)) lease.noteTrap();
    throw error;
  } finally {
    lease.depth -= 1;
  }
}

function leasedMethod(name: PropertyKey): Method {
  const atMs = UNTIMED.test(String(name)) ? 0 : undefined;
  return function (this: Leased, ...args) {
    const { [HANDLE]: handle, [LEASE]: lease, [REVOKED]: revoked } = this;
    if (registry.check(lease)) {
      const error = revoked();
      if (CLEANUP.has(name)) return undefined;
      throw error;
    }
    const { direct } = lease;
    const outer = direct.source;
    direct.source = this[SOURCE];
    try {
      const result = enter(lease, () => (handle[name] as Method)(...args), atMs);
      return isHandle(result) && !FORKS.has(name) ? track(result, lease, revoked) : result;
    } finally {
      direct.source = outer;
      if (handle.__wbg_ptr === 0) lease.handles.delete(handle);
    }
  };
}

/** Wasm memory must not keep an object alive. So the engine gets a stand-in, which works only during its owner's calls. */
function setDirectSource(this: Leased, source: DirectSource): void {
  const { direct } = this[LEASE];
  const standIn: DirectSource = {
    isLocal: source.isLocal,
    readInto: (...read) => direct.source?.readInto(...read) === true,
  };
  this[SOURCE] = source;
  leasedMethod('setDirectSource').call(this, standIn);
}

/** By the prototype of each class. They inherit from it, because wasm-bindgen checks the class of an argument. */
const leasedPrototypes = new WeakMap<object, object>();

function leasedPrototype(prototype: object): object {
  const members: PropertyDescriptorMap = {};
  for (const name of [...Reflect.ownKeys(prototype), '__wbg_ptr']) {
    const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
    function get(this: Leased): unknown {
      if (descriptor !== undefined && registry.check(this[LEASE])) throw this[REVOKED]();
      return this[HANDLE][name];
    }
    members[name] = descriptor?.value ? { value: leasedMethod(name), writable: true } : { get };
  }
  if ('setDirectSource' in members) members['setDirectSource'] = { value: setDirectSource };
  return Object.create(prototype, members);
}

/** Adds a handle to a lease, and returns its stand-in. */
export function track(handle: Handle, lease: Lease, revoked: () => Error): Handle {
  const prototype = Object.getPrototypeOf(handle);
  if (!leasedPrototypes.has(prototype)) leasedPrototypes.set(prototype, leasedPrototype(prototype));
  lease.handles.add(handle);
  return Object.assign(Object.create(leasedPrototypes.get(prototype)!), {
    [HANDLE]: handle,
    [LEASE]: lease,
    [REVOKED]: revoked,
  });
}

/** `revoked` is called on each use after the lease was revoked, and returns the error. `options` are added to those of each engine. */
export function leasedModule(lease: Lease, options: object, revoked: () => Error): EngineModule {
  /** The last argument of each constructor is the engine's options. */
  const tracked = <Class extends object>(Class: Class): Class =>
    new Proxy(Class, {
      construct(target, args: object[]) {
        if (registry.check(lease)) throw revoked();
        const all = [...args.slice(0, -1), { ...args.at(-1), ...options }];
        return track(enter(lease, () => Reflect.construct(target as Method, all)) as Handle, lease, revoked);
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
