// A client's cached map of a spread database, and the hint by which a shard detects a stale one. Hashes are 16 lowercase hexadecimal digits, so
// they compare as strings.

import { isRecord } from '../../base/checks.js';
import { elapsedMs } from '../../base/host-timers.js';
import type { KeyedTable, Route, Routing } from '../../base/types/routing.js';

export const ROOT = 0;
export const FIRST_HASH = '0'.repeat(16);
export const LAST_HASH = 'f'.repeat(16);

/** The last hash of a range, given the first of the next range, if there is one. */
export const lastHashBefore = (next: string | undefined): string =>
  next === undefined ? LAST_HASH : (BigInt(`0x${next}`) - 1n).toString(16).padStart(16, '0');

/** A summary of the sender's cached map. */
export interface Hint {
  /** Empty if it has no map. */
  readonly database: string;
  /** The number of the shard that it addresses. An object that is not that active shard must not execute a request, unless this is `ROOT`. */
  readonly shard: number;
  readonly catalog: number;
  /** The number of routes in its map. */
  readonly shards: number;
  /** The last hash of the addressed shard. */
  readonly to: string;
}

export const SHARD_PREFIX = 'snowglobe-shard:';

/** The name of the object of any shard but the root. */
export const shardName = (database: string, shard: number): string => `${SHARD_PREFIX}${database}:${shard}`;

/** A client that sends no hint could not read the routing. */
export const needsRouting = (hint: Hint | undefined, routing: Routing): boolean =>
  hint !== undefined &&
  (hint.database !== routing.database ||
    hint.catalog < routing.catalog ||
    hint.shards < routing.routes.length ||
    hint.to !== routing.to);

/** The hint of a client without a map. */
export const NO_MAP = '';
const UNMAPPED: Hint = { database: '', shard: ROOT, catalog: 0, shards: 0, to: '' };

const UNITS_FIELD = ' units';

/** Makes a hint request the consumed capacity. Earlier releases accept no field after {@link NO_MAP}, but treat an unknown database alike. */
export const requestingUnits = (hint: string): string => (hint || `${FIRST_HASH} ${ROOT} 0 0 ${LAST_HASH}`) + UNITS_FIELD;

export const requestsUnits = (hint: unknown): boolean => typeof hint === 'string' && hint.includes(UNITS_FIELD);

/** A hint travels as a string, which RPC serializes faster than an object. Later releases may append fields. */
export function parseHint(text: unknown): Hint | undefined {
  if (text === NO_MAP) return UNMAPPED;
  const fields = typeof text === 'string' ? /^([0-9a-f]{16}) (\d+) (\d+) (\d+) ([0-9a-f]{16})(?: |$)/.exec(text) : null;
  if (fields === null) return undefined;
  return {
    database: fields[1]!,
    shard: Number(fields[2]),
    catalog: Number(fields[3]),
    shards: Number(fields[4]),
    to: fields[5]!,
  };
}

/** Returns a {@link parseHint} for one object. All clients with a current map send it the same hint, so it keeps the last result. */
export function hintParser(): typeof parseHint {
  let lastText: unknown;
  let last: Hint | undefined;
  return (text) => {
    if (text !== lastText) [lastText, last] = [text, parseHint(text)];
    return last;
  };
}

const isHash = (value: unknown): boolean => typeof value === 'string' && /^[0-9a-f]{16}$/.test(value);
const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0;
const isListOf = (value: unknown, isItem: (item: unknown) => boolean): boolean => Array.isArray(value) && value.every(isItem);
const isKeyed = (value: unknown): value is Record<string, unknown> =>
  isRecord(value) && typeof value['name'] === 'string' && isListOf(value['partition'], (name) => typeof name === 'string');

/** Returns undefined for anything that this release does not understand: requests succeed without a map. */
export function parseRouting(json: string): Routing | undefined {
  try {
    const routing = JSON.parse(json);
    const isValid =
      isHash(routing.database) &&
      isCount(routing.catalog) &&
      isListOf(routing.routes, (route) => Array.isArray(route) && isHash(route[0]) && isCount(route[1])) &&
      isListOf(routing.tables, (table) => isKeyed(table) && isListOf(table['indexes'], isKeyed));
    return isValid ? routing : undefined;
  } catch {
    return undefined;
  }
}

/** The shard to send a request to, and the hint to send with it. */
export interface Target {
  readonly shard: number;
  /** The name of its object; undefined for the root. */
  readonly name: string | undefined;
  readonly hint: string;
}

/** How long a shard is avoided after a failed call, unless it responds to another. */
const SUSPECT_MS = 60_000;

/** An immutable map of a database's shards and partition keys, and the shards that appear to be down. */
export class ShardMap {
  readonly database: string;
  readonly #catalog: number;
  readonly #tables: ReadonlyMap<string, KeyedTable>;
  /** In hash order, starting with the root's. */
  readonly #routes: readonly Route[];
  /** By shard, the time of its last call, if that has failed. */
  readonly #failures: Map<number, number>;

  /** Merges `routing` with what is `known` about the same database. Responses may arrive in any order. */
  constructor(routing: Pick<Routing, 'database' | 'catalog' | 'routes' | 'tables'>, known?: ShardMap) {
    const old = known?.database === routing.database ? known : undefined;
    const isOlder = old !== undefined && old.#catalog >= routing.catalog;
    this.database = routing.database;
    this.#failures = old === undefined ? new Map() : old.#failures;
    this.#catalog = isOlder ? old.#catalog : routing.catalog;
    this.#tables = isOlder ? old.#tables : new Map(routing.tables.map((table) => [table.name, table]));
    const routes = new Map([...(old === undefined ? [] : old.#routes), ...routing.routes, [FIRST_HASH, ROOT]]);
    this.#routes = [...routes].sort(([a], [b]) => (a < b ? -1 : 1));
  }

  get routes(): readonly Route[] {
    return this.#routes;
  }

  /** The number of routes and tables, as a measure of its memory. */
  get size(): number {
    return this.#routes.length + this.#tables.size;
  }

  /** The attributes whose values decide where an item or an index entry is. */
  partitionKey(table: string, index?: string): readonly string[] | undefined {
    const keyed = this.#tables.get(table);
    return (keyed?.indexes.find(({ name }) => name === index) ?? keyed)?.partition;
  }

  get root(): Target {
    return this.#target(0);
  }

  noteCall(shard: number, isHealthy: boolean): void {
    if (isHealthy) this.#failures.delete(shard);
    else this.#failures.set(shard, elapsedMs());
  }

  isSuspect(shard: number): boolean {
    const failedAt = this.#failures.get(shard);
    return failedAt !== undefined && elapsedMs() < failedAt + SUSPECT_MS;
  }

  /** A random shard, if possible one that is not suspect. */
  anyShard(): Target {
    const { length } = this.#routes;
    let position = Math.floor(Math.random() * length);
    for (let skipped = 0; skipped < length && this.isSuspect(this.#routes[position]![1]); skipped += 1)
      position = (position + 1) % length;
    return this.#target(position);
  }

  owner(hash: string): Target {
    let low = 0;
    let high = this.#routes.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#routes[middle]![0] <= hash) low = middle;
      else high = middle - 1;
    }
    return this.#target(low);
  }

  readonly #targets: Target[] = [];

  #target(position: number): Target {
    const known = this.#targets[position];
    if (known !== undefined) return known;
    const shard = this.#routes[position]![1];
    const to = lastHashBefore(this.#routes[position + 1]?.[0]);
    const hint = `${this.database} ${shard} ${this.#catalog} ${this.#routes.length} ${to}`;
    this.#targets[position] = { shard, name: shard === ROOT ? undefined : shardName(this.database, shard), hint };
    return this.#targets[position];
  }
}
