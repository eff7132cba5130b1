// Calls between the objects of a spread database. They use the RPC method of clients, with operations that no client API can name.
import { clearHostTimeout, elapsedMs, hostTimeout } from '../../../../base/host-timers.js';
import { errorOf } from '../../../../base/serialized-error.js';
import type { ShardIdentity } from '../../../../database/engine/shard.js';
import { withinDepth } from '../../call-depth.js';
import type { Namespace, ObjectId, Socket } from '../../platform.js';
import { GONE, parseResponse, requestFrame } from '../../protocol.js';
import { ROOT, shardName } from '../../shard-map.js';
import { NO_RETRIES } from '../../stub-options.js';
import type { SharedAlarm } from '../alarm.js';

/** The shard for which a call is meant. */
export interface Addressee {
  readonly database: string;
  readonly number: number;
}

const TIMEOUT_MS = 30_000;

export const UNKNOWN_CALL = { name: 'UnknownOperationException', status: 400, message: 'Unknown call between shards' };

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

/** Only the client knows the name of the root. */
function failure({ database }: ShardIdentity, shard: number, problem: string, options?: ErrorOptions): Error {
  return new Error(`The ${shard === ROOT ? 'root shard' : `shard ${shardName(database, shard)}`} ${problem}`, options);
}

/** Whether a call has reached an object that is not, or no longer, that shard. */
export const isGoneShard = (error: Error): boolean => error.message.endsWith(GONE.message!);

export class Peers {
  readonly #namespace: Namespace;
  readonly #id: string;
  readonly #alarm: SharedAlarm;
  /** Deriving an id hashes the name. */
  readonly #ids = new Map<string, ObjectId>();

  constructor(namespace: Namespace, id: ObjectId, alarm: SharedAlarm) {
    this.#alarm = alarm;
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

  /** Retries only a call that was not sent, and not after its timeout. A stub stays broken after an error, so each attempt takes a new one. */
  async #send<Result>(
    from: ShardIdentity,
    to: number,
    call: (stub: ReturnType<Namespace['get']>) => Promise<Result>,
  ): Promise<Result> {
    const id = to === ROOT ? this.#namespace.idFromString(from.root) : this.#idOf({ database: from.database, number: to });
    const deadline = elapsedMs() + TIMEOUT_MS;
    const attempt = () => call(this.#namespace.get(id, NO_RETRIES));
    try {
      return await withinDepth(this.#alarm, attempt, () => elapsedMs() < deadline);
    } catch (cause) {
      throw failure(from, to, `did not respond: ${cause instanceof Error ? cause.message : cause}`, { cause });
    }
  }

  /** It is executed at most once, and may take any time. @throws Error if the call fails; it may have been executed */
  async callUntimed(from: ShardIdentity, to: number, operation: string, bytes: Uint8Array): Promise<Uint8Array> {
    const name = `#${operation} ${from.database} ${to}`;
    const response = parseResponse(await this.#send(from, to, (stub) => stub.snowglobe(requestFrame(name, bytes))), name);
    if (response instanceof Uint8Array) return response;
    throw failure(
      from,
      to,
      `failed: ${response.message ?? response.name}`,
      response.cause && { cause: errorOf(response.cause) },
    );
  }

  call(from: ShardIdentity, to: number, operation: string, bytes: Uint8Array): Promise<Uint8Array> {
    return within(TIMEOUT_MS, this.callUntimed(from, to, operation, bytes), () => {
      throw failure(from, to, `did not respond within ${TIMEOUT_MS / 1000} seconds`);
    });
  }

  async openSocket(from: ShardIdentity, to: number, url: string): Promise<Socket> {
    const response = await this.#send(from, to, (stub) => stub.fetch(url, { headers: { Upgrade: 'websocket' } }));
    if (response.webSocket) return response.webSocket;
    throw failure(from, to, `responded with status ${response.status}`);
  }
}
