// Chooses the object for each request of a connection, and keeps the maps that responses bring.

import { ObjectIds, type ObjectNamespace } from '../object-ids.js';
import { bodyStart, splitRouting } from '../protocol.js';
import { FlatView } from '../request-view.js';
import { NO_MAP, ROOT, ShardMap, type Target } from '../shard-map.js';
import { areEquivalent, stubOptions } from '../stub-options.js';
import { targetOf } from './first-key.js';

interface ObjectStub {
  snowglobe(frame: Uint8Array, hint: string): Promise<unknown>;
}

export type Sender = (frame: Uint8Array, hint?: string) => Promise<unknown>;

/** In routes and tables, which take a few hundred bytes each. */
const CACHE_SIZE_MAX = 20_000;

/** A least-recently-used cache. It holds only values: a promise or a stub belongs to the incoming request that created it. */
export class MapCache {
  readonly #maps = new Map<string, ShardMap>();
  #size = 0;
  #newestKey: string | undefined;

  constructor(private readonly sizeMax: number) {}

  get isEmpty(): boolean {
    return this.#maps.size === 0;
  }

  get(key: string): ShardMap | undefined {
    const map = this.#maps.get(key);
    if (map !== undefined && key !== this.#newestKey) this.set(key, map);
    return map;
  }

  set(key: string, map: ShardMap): void {
    this.delete(key);
    // The newest map stays, whatever its size.
    for (const oldest of this.#maps.keys()) {
      if (this.#size + map.size <= this.sizeMax) break;
      this.delete(oldest);
    }
    this.#maps.set(key, map);
    this.#newestKey = key;
    this.#size += map.size;
  }

  delete(key: string): void {
    this.#size -= this.#maps.get(key)?.size ?? 0;
    this.#maps.delete(key);
  }
}

/** Applications connect once per incoming request, so the maps belong to the isolate. Only a database that has split has one. */
const maps = new MapCache(CACHE_SIZE_MAX);

/** The root, for a client without a map. */
export const UNMAPPED_ROOT: Target = { shard: ROOT, name: undefined, hint: NO_MAP };

export class Router {
  readonly #namespace: ObjectNamespace;
  readonly #name: string;
  readonly #stubOptions: unknown;
  #knownIds: ObjectIds | undefined;

  constructor(namespace: ObjectNamespace, name: string, options: unknown) {
    this.#namespace = namespace;
    this.#name = name;
    this.#stubOptions = stubOptions(options);
  }

  /** Equal for all connections to one database. */
  get address(): readonly unknown[] {
    return [this.#namespace, this.#name];
  }

  /** The id of the root of another database in the namespace. */
  idOf(name: string): string {
    return String(this.#namespace.idFromName(name));
  }

  get #ids(): ObjectIds {
    this.#knownIds ??= ObjectIds.of(this.#namespace, this.#name);
    return this.#knownIds;
  }

  get map(): ShardMap | undefined {
    return maps.isEmpty ? undefined : maps.get(this.#ids.key);
  }

  get isSpread(): boolean {
    return this.map !== undefined;
  }

  /** @param operation empty for an HTTP exchange */
  target(operation: string, frame: Uint8Array): Target {
    const map = this.map;
    return map === undefined ? UNMAPPED_ROOT : targetOf(map, operation, new FlatView(frame, bodyStart(frame)));
  }

  /** Takes a new stub, which belongs to the running request. */
  sender(target: Target): Sender {
    const stub = this.#namespace.get(this.#ids.idOf(target), this.#stubOptions) as ObjectStub;
    return (frame, hint = target.hint) => stub.snowglobe(frame, hint);
  }

  /** Identifies a target's object in the isolate. */
  keyOf(target: Target): string {
    return target.name === undefined ? this.#ids.key : `${this.#ids.key} ${target.name}`;
  }

  /** Whether a stub of one can serve the other, for the same {@link keyOf}. */
  isEquivalent(other: Router): boolean {
    return this.#ids.isEquivalent(other.#ids) && areEquivalent(this.#stubOptions, other.#stubOptions);
  }

  /** The name of a target's object, as `shards()` reports it. */
  nameOf(target: Target): string {
    return target.name ?? this.#name;
  }

  noteCall({ shard }: Target, isHealthy: boolean): void {
    this.map?.noteCall(shard, isHealthy);
  }

  /** Takes the routing off a response. */
  learn(frame: unknown): unknown {
    const routed = splitRouting(frame);
    if (routed === undefined) return frame;
    if (routed.routing !== undefined) maps.set(this.#ids.key, new ShardMap(routed.routing, this.map));
    return routed.response;
  }

  forget(): void {
    maps.delete(this.#ids.key);
  }
}
