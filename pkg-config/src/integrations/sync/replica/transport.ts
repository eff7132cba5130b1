// Carries a replica's messages and hints: over HTTP and a WebSocket, or over the application's transport. See docs/internals/sync.md.

import { backoffMs } from '../../../base/backoff.js';
import { expect } from '../../../base/checks.js';
import { backgroundTimeout, clearHostTimeout, deadlineTimer, elapsedMs } from '../../../base/host-timers.js';
import { type Envelope, HINT, MESSAGE_BYTES_MAX, syncError, type WirePartition } from '../protocol.js';
import { plainKey } from '../values.js';

/**
 * Replaces the built-in HTTP transport and its WebSocket.
 *
 * To deliver hints as server-sent events, send one from the server's `onChange()` to the users who may read the partition. In
 * `watch()`, call `wake` on the `open` and `message` events of an `EventSource`.
 */
export interface SyncTransport {
  /** Delivers a message to the server's `handle()`, and resolves to its response. After 30 seconds, the replica ignores the call and retries with up to four times as long. */
  send(text: string): Promise<string>;
  /** Calls `wake` when one of the partitions may have changed, and after a reconnection. Returns a function that stops it. */
  watch?(partitions: { TableName: string; Key: Record<string, unknown> }[], wake: () => void): () => void;
}

/** How a replica reaches its server. */
export interface LinkOptions {
  /** The server's route, for POST requests and for the WebSocket that delivers hints. Without a socket, the replica polls. */
  readonly url?: string | { readonly href: string } | undefined;
  /** Returns the headers of each POST request. The WebSocket cannot send them, and needs a cookie or a query string instead. */
  readonly headers?: (() => HeaderList | Promise<HeaderList>) | undefined;
  /** Replaces `url` and `headers`. */
  readonly transport?: SyncTransport | undefined;
}

/** HTTP headers, as an object or as pairs of name and value. */
type HeaderList = Record<string, string | null | undefined> | Iterable<readonly [string, string]> | undefined;

/** These declarations must compile without DOM types. */
type Signal = typeof globalThis extends { AbortSignal: { prototype: infer Instance } } ? Instance : never;

export interface Link {
  send(text: string, signal: Signal): Promise<string>;
  watch?(partitions: readonly WirePartition[], wake: () => void, onSocket: (isOpen: boolean) => void): () => void;
}

type Exchange = (text: string, signal: AbortSignal, onProgress: () => void) => Promise<string>;

const TIMEOUT_MS = 30_000;
const TIMEOUT_FACTOR_MAX = 4;
/** `fetch` does not report the progress of an upload, so the timeout allows for 128 kbit/s. */
const UPLOAD_BYTES_PER_MS = 16;
const SMALL_EXCHANGE_LENGTH = 65_536;
const RESPONSE_LENGTH_MAX = 32 * MESSAGE_BYTES_MAX;
/** The silence after which a socket is probed, and the longest wait before a reconnection. */
const SOCKET_IDLE_MS = 300_000;

export const BACKOFF_MS_MAX = 15_000;

/** Up to a second after the first failure. The jitter spreads out the clients of a restarted server. */
export const retryMs = (failures: number, maxMs: number): number =>
  (backoffMs({ first: 500, max: maxMs }, failures) * (1 + Math.random())) / 2;

/** A timeout lengthens the next ones, because a slow link that reports no progress looks like a silent one. */
function withTimeout(exchange: Exchange): Link['send'] {
  let factor = 1;
  return async (text, signal) => {
    signal.throwIfAborted();
    const ms = factor * (TIMEOUT_MS + Math.floor(text.length / UPLOAD_BYTES_PER_MS));
    const request = new AbortController();
    let cancelTimer: (() => void) | undefined;
    let abort!: () => void;
    try {
      const response = await new Promise<string>((resolve, reject) => {
        const expire = (): void => {
          factor = Math.min(2 * factor, TIMEOUT_FACTOR_MAX);
          reject(syncError('TimeoutError', `The sync request timed out after ${Math.round(ms / 1000)} s`));
        };
        const restartTimer = (): void => {
          cancelTimer?.();
          if (!request.signal.aborted) cancelTimer = deadlineTimer(expire, ms);
        };
        abort = () => reject(signal.reason);
        signal.addEventListener('abort', abort);
        restartTimer();
        exchange(text, request.signal, restartTimer).then(resolve, reject);
      });
      expect(typeof response === 'string', 'The type of the sync response', typeof response, 'a string');
      if (text.length + response.length < SMALL_EXCHANGE_LENGTH) factor = Math.max(0.9 * factor, 1);
      return response;
    } catch (error) {
      request.abort();
      throw error;
    } finally {
      cancelTimer?.();
      signal.removeEventListener('abort', abort);
    }
  };
}

function errorName(body: string): unknown {
  try {
    const { name, message } = JSON.parse(body).error;
    return typeof message === 'string' && name;
  } catch {
    return undefined;
  }
}

const post =
  (url: string, getHeaders: LinkOptions['headers']): Exchange =>
  async (text, signal, onProgress) => {
    const given = (await getHeaders?.()) || {};
    const entries = Symbol.iterator in Object(given) ? [...(given as Headers)] : Object.entries(given);
    const headers = new Headers(entries.filter(([, value]) => value !== undefined && value !== null));
    headers.set('content-type', 'application/json');
    const response = await fetch(url, { method: 'POST', headers, body: text, signal });
    const reader = response.body?.getReader();
    const decoder = new TextDecoder();
    // Polyfills of `fetch` have no streams.
    let body = reader ? '' : await response.text();
    while (reader) {
      onProgress();
      const { done, value } = await reader.read();
      if (done) break;
      body += decoder.decode(value, { stream: true });
      if (body.length > RESPONSE_LENGTH_MAX) throw syncError('ServiceUnavailable', 'The sync response is too large');
    }
    // Any other body is from a proxy, a captive portal or the application's login.
    const { ok, status, redirected } = response;
    if (ok ? /^\s*\{/.test(body) : status === 401 ? errorName(body) === 'UnauthorizedException' : errorName(body)) return body;
    throw syncError(
      status === 401 ? 'UnauthorizedException' : 'ServiceUnavailable',
      `The server sent HTTP ${status}${redirected ? ' after a redirect' : ''}, without a sync response`,
    );
  };

/** A socket counts as open once the server has confirmed `request`. Its failures are not errors: the replica polls. */
function watchSocket(url: string, request: string, wake: () => void, onSocket: (isOpen: boolean) => void): () => void {
  let socket: WebSocket | undefined;
  let timer: ReturnType<typeof backgroundTimeout> | undefined;
  let failures = 0;
  const schedule = (work: () => void, ms: number): void => {
    clearHostTimeout(timer);
    timer = backgroundTimeout(work, ms);
  };
  const close = (): void => {
    clearHostTimeout(timer);
    if (!socket) return;
    socket.onopen = socket.onmessage = socket.onclose = socket.onerror = () => {};
    socket.close();
  };
  const connect = (): void => {
    let openedAt: number | undefined;
    let isProbing = false;
    const reconnect = (): void => {
      close();
      // A server that confirms and then closes must not reset the backoff.
      if (openedAt !== undefined && elapsedMs() - openedAt > TIMEOUT_MS) failures = 0;
      schedule(connect, retryMs(++failures, SOCKET_IDLE_MS));
      onSocket(false);
    };
    const probe = (): void => {
      isProbing = true;
      schedule(reconnect, TIMEOUT_MS);
      socket!.send(request);
    };
    try {
      socket = new WebSocket(url.replace(/^http/, 'ws'));
    } catch {
      // The host has no WebSocket, or the page's policy forbids it.
      return;
    }
    schedule(reconnect, TIMEOUT_MS);
    socket.onopen = probe;
    socket.onclose = socket.onerror = reconnect;
    socket.onmessage = ({ data }) => {
      if (data !== HINT) return;
      schedule(probe, SOCKET_IDLE_MS);
      // If a hint is taken for a probe's confirmation, the confirmation follows as a hint.
      if (openedAt === undefined) onSocket(true);
      else if (!isProbing) wake();
      openedAt ??= elapsedMs();
      isProbing = false;
    };
  };
  connect();
  return close;
}

/** Resolves `url` once, because a router changes the page's address. Without a base, `fetch` gets a path as it is. */
function resolveUrl(url: unknown): string {
  const text = url instanceof URL || typeof url === 'string' ? String(url) : '';
  try {
    return text && new URL(text, (globalThis.document?.baseURI ?? globalThis.location?.href)?.replace(/^blob:/, '')).href;
  } catch {
    return text.startsWith('/') ? text : '';
  }
}

/** @throws TypeError for invalid options */
export function linkOf({ url, headers, transport }: LinkOptions, envelope: () => Envelope): Link {
  if (transport !== undefined) {
    expect(typeof transport?.send === 'function', 'transport.send', transport?.send, 'a function');
    expect(
      transport.watch === undefined || typeof transport.watch === 'function',
      'transport.watch',
      transport.watch,
      'a function',
    );
    const plain = ({ TableName, Key }: WirePartition) => ({ TableName, Key: plainKey(Key) });
    return {
      send: withTimeout(async (text) => transport.send(text)),
      watch: transport.watch && ((partitions, wake) => transport.watch!(partitions.map(plain), wake)),
    };
  }
  const address = resolveUrl(url).replace(/#.*/, '');
  expect(/^(https?:|\/)/.test(address), 'url', url, 'an HTTP URL, unless there is a transport');
  // The value may be a credential.
  expect(headers === undefined || typeof headers === 'function', 'The type of headers', typeof headers, 'a function');
  return {
    send: withTimeout(post(address, headers)),
    watch: (watch, wake, onSocket) => watchSocket(address, JSON.stringify({ ...envelope(), watch }), wake, onSocket),
  };
}
