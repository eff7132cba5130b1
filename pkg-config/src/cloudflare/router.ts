// Chooses the object for each request of a connection, and keeps the maps that responses bring.
import { targetOf } from './first-key.js';
import { addressFrame, bodyStart, splitRouting } from './protocol.js';
import { FlatView } from './request-view.js';
import { NO_MAP, ROOT, ShardMap, type Target } from './shard-map.js';

/** A Durable Object namespace, such as `env.SHOP`. */
export interface ObjectNamespace<Id = unknown, StubOptions = unknown> {
  idFromName(name: string): Id;
  get(id: Id, options?: StubOptions): unknown;
}

interface ObjectStub {
  snowglobe(frame: Uint8Array, hint: string): Promise<unknown>;
}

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

/** The ids of shards, which cost keyed hashes to derive. Unlike a stub, an id outlives the incoming request. It is freed with its map. */
const shardIds = new WeakMap<ObjectNamespace, WeakMap<Target, unknown>>();

export class Router {
  readonly #namespace: ObjectNamespace;
  readonly #name: string;
  readonly #stubOptions: unknown;
  #rootId: unknown;
  #cacheKey: string | undefined;

  constructor(namespace: ObjectNamespace, name: string, stubOptions: unknown) {
    this.#namespace = namespace;
    this.#name = name;
    this.#stubOptions = stubOptions;
  }

  /** Only the root's id identifies a database: a name has another id in each namespace and jurisdiction, and a wrapper may rewrite names. */
  get #key(): string {
    this.#cacheKey ??= `${this.#idOf(UNMAPPED_ROOT)} ${this.#name}`;
    return this.#cacheKey;
  }

  get #map(): ShardMap | undefined {
    return maps.isEmpty ? undefined : maps.get(this.#key);
  }

  get isSpread(): boolean {
    return this.#map !== undefined;
  }

  /** @param operation empty for an HTTP exchange */
  target(operation: string, frame: Uint8Array): Target {
    const map = this.#map;
    return map === undefined ? UNMAPPED_ROOT : targetOf(map, operation, new FlatView(frame, bodyStart(frame)));
  }

  /** A stub stays broken after an error, and belongs to the incoming request that created it. So each call takes a new one. */
  sender(target: Target): (frame: Uint8Array) => Promise<unknown> {
    const stub = this.#namespace.get(this.#idOf(target), this.#stubOptions) as ObjectStub;
    return (frame) => {
      addressFrame(frame, target.shard);
      return stub.snowglobe(frame, target.hint);
    };
  }

  /** Takes the routing off a response. */
  learn(frame: unknown): unknown {
    const routed = splitRouting(frame);
    if (routed === undefined) return frame;
    if (routed.routing !== undefined) maps.set(this.#key, new ShardMap(routed.routing, this.#map));
    return routed.response;
  }

  forget(): void {
    maps.delete(this.#key);
  }

  /** The namespace carries the jurisdiction, so shards are found in that of their root. */
  #idOf(target: Target): unknown {
    const namespace = this.#namespace;
    if (target.name === undefined) {
      this.#rootId ??= namespace.idFromName(this.#name);
      return this.#rootId;
    }
    let ids = shardIds.get(namespace);
    if (ids === undefined) {
      ids = new WeakMap();
      shardIds.set(namespace, ids);
    }
    if (!ids.has(target)) ids.set(target, namespace.idFromName(target.name));
    return ids.get(target);
  }
}
