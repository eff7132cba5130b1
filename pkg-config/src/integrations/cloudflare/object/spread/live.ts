// Forwards the socket of a live query to the shard that owns its key.
//
// Only `fetch` can open a socket to an object, and the application may pass any request of a stranger to `fetch`. So the query travels by RPC,
// the owner returns a random ticket, and the request carries nothing but that ticket.
import { elapsedMs } from '../../../../base/host-timers.js';
import type { ShardIdentity } from '../../../../database/engine/shard.js';
import { runtime, type Socket } from '../../platform.js';
import type { LiveRouter, Query } from '../live-sockets.js';
import type { Carrier } from './carrier.js';
import { decodeJson, encodeJson, type Peers } from './peers.js';
import type { ShardObject } from './spread.js';

const TICKET_URL = 'https://snowglobe.invalid/live/';
const TICKET_MS = 30_000;
/** Each redirect leads to a shard further right. After so many, the client reconnects. */
const REDIRECTS_MAX = 64;

/** A ticket, or the shard to ask next. */
type Grant = string | number;

function close(socket: Socket, code: number): void {
  try {
    socket.close(code);
  } catch {
    // It is closed already.
  }
}

function relay(from: Socket, to: Socket): void {
  from.addEventListener('message', ({ data }) => {
    try {
      if (typeof data === 'string') to.send(data);
    } catch {
      close(from, 1011);
    }
  });
  // The client reconnects after any code but 1008.
  const end = ({ code }: { code?: number }): void => {
    for (const socket of [to, from]) close(socket, code === 1000 || code === 1008 ? code : 1011);
  };
  from.addEventListener('close', end);
  from.addEventListener('error', end);
}

export class LiveForwarder implements LiveRouter {
  readonly #object: ShardObject;
  readonly #peers: Peers;
  readonly #carrier: () => Carrier | undefined;
  /** By URL, the oldest first. */
  readonly #tickets = new Map<string, { readonly query: Query; readonly expiry: number }>();

  constructor(object: ShardObject, peers: Peers, carrier: () => Carrier | undefined) {
    this.#object = object;
    this.#peers = peers;
    this.#carrier = carrier;
  }

  get isRetired(): boolean {
    return this.#carrier()?.isRetired === true;
  }

  /** While the engine is evicted, the query opens here. If that fails, the client reconnects to a loaded engine. */
  ownerOf({ operation, bytes }: Query): number | undefined {
    const carrier = this.#carrier();
    if (carrier?.routing === undefined || operation === 'Scan') return undefined;
    const { session } = carrier;
    const length = session.writeRequest(bytes);
    return session.use((engine) => engine.locate(session.operationNumber(operation)!, length));
  }

  /** `acceptLive()` is synchronous, so this object relays the messages. */
  forward(query: Query, shard: number): unknown {
    const { 0: client, 1: downstream } = new runtime.WebSocketPair();
    this.#connect(this.#carrier()!.identity!, query, shard).then(
      (upstream) => {
        relay(upstream, downstream);
        relay(downstream, upstream);
        upstream.accept();
        downstream.accept();
      },
      (error) => {
        console.error('snowglobe: a live query could not be forwarded', error);
        downstream.accept();
        close(downstream, 1011);
      },
    );
    return client;
  }

  async #connect(identity: ShardIdentity, query: Query, first: number): Promise<Socket> {
    const request = encodeJson({ ...query, bytes: [...query.bytes] });
    for (let shard = first, redirects = 0; redirects < REDIRECTS_MAX; redirects += 1) {
      const grant = decodeJson<Grant>(await this.#peers.call(identity, shard, 'live', request));
      if (typeof grant === 'string') return this.#peers.openSocket(identity, shard, grant);
      shard = grant;
    }
    throw new Error('Too many redirects');
  }

  /** On the presumed owner. */
  grant(request: Uint8Array): Grant {
    const { bytes, ...rest } = decodeJson<Query>(request);
    const query = { ...rest, bytes: Uint8Array.from(bytes) };
    const owner = this.ownerOf(query);
    if (owner !== undefined) return owner;
    for (const [url, { expiry }] of this.#tickets) {
      if (expiry > elapsedMs()) break;
      this.#tickets.delete(url);
    }
    const url = TICKET_URL + crypto.randomUUID();
    this.#tickets.set(url, { query, expiry: elapsedMs() + TICKET_MS });
    return url;
  }

  /** Returns undefined for a request that is the application's. A ticket that a reset has voided must not reach the application. */
  redeem({ url }: Request): Response | undefined {
    if (!url.startsWith(TICKET_URL)) return undefined;
    const ticket = this.#tickets.get(url);
    this.#tickets.delete(url);
    if (ticket === undefined || ticket.expiry <= elapsedMs()) return new Response('Not found', { status: 404 });
    return this.#object.instance().sockets.serve(ticket.query);
  }
}
