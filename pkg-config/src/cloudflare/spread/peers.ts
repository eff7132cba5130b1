// Calls between the objects of a spread database. They use the RPC method of clients, with operations that no client API can name.
import { clearHostTimeout, hostTimeout } from '../../base/host-timers.js';
import type { Namespace, ObjectId } from '../platform.js';
import { parseResponse, requestFrame } from '../protocol.js';
import { ROOT, shardName } from '../shard-map.js';
import type { ShardIdentity } from './engine.js';

export type PeerOperation = 'peer' | 'begin' | 'destroy' | 'template' | 'handled' | 'live' | 'maintain';

/** The shard for which a call is meant. */
export interface Addressee {
  readonly database: string;
  readonly number: number;
}

const TIMEOUT_MS = 30_000;

export const NO_BYTES = new Uint8Array(0);

export const encodeJson = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value ?? null));
export const decodeJson = <Value>(bytes: Uint8Array): Value => JSON.parse(new TextDecoder().decode(bytes));

/** The addressee is part of the operation's name, so that a message need not be copied into an envelope. */
export function parseCall(name: string): (Addressee & { readonly operation: string }) | undefined {
  const fields = /^#(\w+) ([0-9a-f]{16}) (\d+)$/.exec(name);
  return fields === null ? undefined : { operation: fields[1]!, database: fields[2]!, number: Number(fields[3]) };
}

/** Settles with `work`, or with `expired()` after `ms`. It leaves no timer behind. */
export function within<Result>(ms: number, work: Promise<Result>, expired: () => Result): Promise<Result> {
  let timer: ReturnType<typeof hostTimeout> | undefined;
  const timeout = new Promise((resolve) => {
    timer = hostTimeout(resolve, ms);
  });
  return Promise.race([work, timeout.then(expired)]).finally(() => clearHostTimeout(timer));
}

export class Peers {
  readonly #namespace: Namespace;
  readonly #id: string;
  /** Deriving an id hashes the name. */
  readonly #ids = new Map<string, ObjectId>();

  constructor(namespace: Namespace, id: ObjectId) {
    this.#namespace = namespace;
    this.#id = id.toString();
  }

  #idOf({ database, number }: Addressee): ObjectId {
    const name = shardName(database, number);
    const id = this.#ids.get(name) ?? this.#namespace.idFromName(name);
    this.#ids.set(name, id);
    return id;
  }

  /** Whether this object has the name of that shard. The root keeps its own name. */
  isNamed(shard: Addressee): boolean {
    return this.#namespace.idFromName(shardName(shard.database, shard.number)).toString() === this.#id;
  }

  /** A stub stays broken after an error, so each call takes a new one. */
  stub({ database, root }: ShardIdentity, number: number): ReturnType<Namespace['get']> {
    return this.#namespace.get(number === ROOT ? this.#namespace.idFromString(root) : this.#idOf({ database, number }));
  }

  /** It is never retried, and has no timeout. @throws Error if the call fails; it may have been executed */
  async callUntimed(from: ShardIdentity, to: number, operation: PeerOperation, bytes: Uint8Array): Promise<Uint8Array> {
    const name = `#${operation} ${from.database} ${to}`;
    const response = parseResponse(await this.stub(from, to).snowglobe(requestFrame(name, bytes)), name);
    if (response instanceof Uint8Array) return response;
    throw new Error(`Shard ${to} failed: ${response.message ?? response.name}`);
  }

  call(from: ShardIdentity, to: number, operation: PeerOperation, bytes: Uint8Array): Promise<Uint8Array> {
    return within(TIMEOUT_MS, this.callUntimed(from, to, operation, bytes), () => {
      throw new Error(`Shard ${to} did not respond within ${TIMEOUT_MS / 1000} seconds`);
    });
  }
}
