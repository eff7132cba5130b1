// `snowglobe/live`: the client of `acceptLive()`. It reconnects, and uses nothing else of the package.
// biome-ignore-all lint/style/noRestrictedGlobals: this client runs without a database.

import { backoffMs } from '../../base/backoff.js';
import { decodeBase64 } from '../../base/bytes.js';
import { outsideKvContext } from '../../base/kv-context.js';
import type { Attributes } from '../../base/types/document.js';
import { untrackedTimeout } from '../../base/zones.js';
import type { LiveErrorHandler, LiveHandler, LiveItem, LiveItems } from '../client/live-query.js';
import { type JsonItem, type JsonValue, type LiveMessage, type ResultShape, spliced } from './messages.js';

export type { LiveErrorHandler, LiveHandler, LiveItem, LiveItems } from '../client/live-query.js';

/** A WebSocket or HTTP URL. In a page it may be relative. A function is called for each connection, and can renew a token. */
export type LiveUrl = string | URL | (() => string | URL | Promise<string | URL>);

const RETRY_MS = { first: 250, max: 30_000 };
/** After so much silence the client sends a ping, and after as much again it reconnects. */
const SILENCE_MS = 20_000;

/** As the document client converts it: to a bigint where a number is not exact. */
function number(text: string): number | bigint {
  const value = Number(text);
  if (Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value;
  if (text.includes('.')) throw new Error(`${text} can't be converted to BigInt`);
  return BigInt(text);
}

function native({ S, N, B, BOOL, SS, NS, BS, L, M }: JsonValue): unknown {
  if (N !== undefined) return number(N);
  if (B !== undefined) return decodeBase64(B);
  const members: readonly unknown[] | undefined = SS ?? NS?.map(number) ?? BS?.map(decodeBase64);
  return S ?? BOOL ?? L?.map(native) ?? (M && nativeItem(M)) ?? (members && new Set(members)) ?? null;
}

const nativeItem = (item: JsonItem): object =>
  Object.fromEntries(Object.entries(item).map(([name, value]) => [name, native(value)]));

function socketUrl(url: string | URL): URL {
  const parsed = new URL(url, globalThis.location?.href);
  if (!/^(?:http|ws)s?:$/.test(parsed.protocol)) throw new TypeError(`followLive() expects a WebSocket URL, not ${url}`);
  return new URL(parsed.href.replace(/^http/, 'ws').replace(/#.*/, ''));
}

function parse(data: unknown): LiveMessage | undefined {
  try {
    const message = JSON.parse(data as string) as LiveMessage;
    return message.snowglobe === 1 ? message : undefined;
  } catch {
    return undefined;
  }
}

function report(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}

/** The result of a query, as the messages build it. An unchanged item keeps its identity, also across connections. */
class Result {
  #shape: ResultShape = 'items';
  #count: number | undefined;
  #rows: { readonly text: string; readonly item: object }[] = [];

  /** Returns whether the result has changed. */
  apply(message: Exclude<LiveMessage, { kind: 'error' }>): boolean {
    const [rows, count] = [this.#rows, this.#count];
    const known = new Map(message.kind === 'result' ? rows.map((row) => [row.text, row]) : []);
    const row = (item: JsonItem) => {
      const text = JSON.stringify(item);
      return known.get(text) ?? { text, item: nativeItem(item) };
    };
    if (message.kind === 'result') {
      this.#shape = message.shape;
      this.#rows = message.items.map(row);
    } else if (message.kind === 'changes') {
      for (const [at, removed, items] of message.changes) this.#rows = spliced(this.#rows, at, removed, items.map(row));
    } else return false;
    this.#count = message.count;
    return count !== message.count || this.#rows.some((one, at) => one.text !== rows[at]?.text);
  }

  value(): object {
    const [Items, Count] = [this.#rows.map(({ item }) => item), this.#count];
    if (this.#shape === 'item') return Items.length === 0 ? {} : { Item: Items[0] };
    return this.#shape === 'count' ? { Count } : { Items, Count };
  }
}

/**
 * Follows the live query that a Durable Object serves with `acceptLive()`. Calls `handler` with its result, initially and whenever it
 * changes, as `doc.live()` does: with `Items` and `Count` for a Query or Scan, and with `Item` for a GetItem. Returns a function that unsubscribes.
 *
 * It reconnects after network and server errors. Any other error ends the query, and is passed to `failed` or reported as uncaught.
 *
 * @throws TypeError for invalid arguments, or if the host has no `WebSocket`, as in Node before version 22
 */
export function followLive<Item = Attributes>(
  url: LiveUrl,
  handler: LiveHandler<LiveItems<Item> & LiveItem<Item>>,
  failed: LiveErrorHandler = report,
): () => void {
  if (typeof handler !== 'function' || typeof failed !== 'function')
    throw new TypeError('followLive() expects handler functions');
  if (typeof url !== 'string' && typeof url !== 'function' && !(url instanceof URL))
    throw new TypeError('followLive() expects a URL');
  const fixedUrl = typeof url === 'function' ? undefined : socketUrl(url);
  const result = new Result();
  let socket: WebSocket | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let failures = 0;
  /** Identifies the current connection. Events of earlier ones are ignored. */
  let attempt = 0;

  const after = (ms: number, action: () => void): void => {
    clearTimeout(timer);
    timer = untrackedTimeout(setTimeout, action, ms);
  };
  const disconnect = (): void => {
    attempt += 1;
    clearTimeout(timer);
    socket?.close(1000);
    socket = undefined;
  };
  const stop = (): void => {
    disconnect();
    globalThis.removeEventListener?.('online', connect);
  };
  const fail = (error: Error): void => {
    stop();
    outsideKvContext(failed, error);
  };
  const retry = (): void => {
    disconnect();
    after(backoffMs(RETRY_MS, failures++) * (0.5 + Math.random() / 2), connect);
  };

  function listen(opened: WebSocket, own: number): void {
    let ping: string | undefined;
    opened.onmessage = ({ data }) => {
      if (own !== attempt) return;
      after(SILENCE_MS, () => {
        if (ping !== undefined) opened.send(ping);
        after(SILENCE_MS, retry);
      });
      const message = parse(data);
      if (message === undefined) return;
      if (message.kind === 'error') {
        if (message.status >= 500) retry();
        else fail(Object.assign(new Error(message.message), { name: message.name }));
        return;
      }
      if (message.kind === 'result') ping = message.ping;
      failures = 0;
      try {
        if (!result.apply(message)) return;
      } catch (error) {
        fail(error as Error);
        return;
      }
      outsideKvContext(handler, result.value() as LiveItems<Item>);
    };
    opened.onclose = ({ code, reason }) => {
      if (own !== attempt) return;
      // The application has rejected the client.
      if (code === 1008 || code >= 4000) fail(Object.assign(new Error(reason || `Closed with code ${code}`), { code }));
      else retry();
    };
    opened.onerror = () => own === attempt && retry();
  }

  async function connect(): Promise<void> {
    disconnect();
    const own = attempt;
    // A large result on a slow network gets more time with each failure.
    after(SILENCE_MS * Math.min(failures + 1, 6), retry);
    let target: string | URL;
    try {
      target = fixedUrl ?? (await (url as () => string | URL | Promise<string | URL>)());
    } catch {
      // The function may need the network too.
      if (own === attempt) retry();
      return;
    }
    if (own !== attempt) return;
    try {
      socket = new WebSocket(socketUrl(target).href);
      listen(socket, own);
    } catch (error) {
      queueMicrotask(() => own === attempt && fail(error as Error));
    }
  }

  globalThis.addEventListener?.('online', connect);
  void connect();
  return stop;
}
