// The base of `Snowglobe.lazy()` and `connect()`: the members of a database, on a channel that opens it on first use.

import { binaryBytes } from '../../base/codec/binary.js';
import { hostMicrotask } from '../../base/host-timers.js';
import { outsideKvContext } from '../../base/kv-context.js';
import { isTransient } from '../../base/transient.js';
import type { DatabaseOptions } from '../options/options.js';
import { checkHandler, type StorageEventHandler } from '../owner/storage-events.js';
import { type Caller, jsonCaller } from './caller.js';
import type { DocumentClientOptions } from './client-options.js';
import { DocumentClient } from './document-client.js';
import { answerFetch, HttpChannel, type SdkRequestHandler, sdkRequestHandler } from './http.js';
import { LazyChannel, type Opened, type Opener } from './lazy-channel.js';
import { type LiveErrorHandler, type LiveHandler, openLive } from './live-query.js';
import type { Observer } from './observer.js';
import { type SdkClientConfig, sdkClientConfig } from './sdk-config.js';

export interface HandleTarget {
  on(event: string, handler: () => void): () => void;
  close(): Promise<void>;
}

/** The asynchronous methods of a database that a lazy handle and a connection to a worker also have. */
export const handleMethods = [
  'changeKey',
  'compact',
  'flush',
  'snapshot',
  'status',
  'storageStats',
  'verify',
  'version',
] as const;

/** Copies bytes, because a caller may erase a key as soon as the call returns. */
export function withOwnBytes<Value>(value: Value): Value {
  if (Array.isArray(value)) return value.map(withOwnBytes) as Value;
  const { encryptionKey } = Object(value);
  if (encryptionKey) return { ...value, encryptionKey: withOwnBytes(encryptionKey) };
  const bytes = binaryBytes(Object(value));
  return bytes === undefined ? value : (new Uint8Array(bytes) as Value);
}

/** Methods that wait for their turn, and then call those of the same names on a part of the database. */
export function queuedMethods<Database extends HandleTarget>(
  channel: LazyChannel<Database>,
  names: readonly string[],
  partOf: (db: Database) => object = (db) => db,
): object {
  const call = (name: string, args: unknown[]) =>
    channel.invoke((db) => Reflect.apply(Reflect.get(partOf(db), name), partOf(db), args));
  return Object.fromEntries(names.map((name) => [name, (...args: unknown[]) => call(name, withOwnBytes(args))]));
}

export class Handle<Database extends HandleTarget> {
  protected readonly channel: LazyChannel<Database>;
  protected endpoint: Pick<HttpChannel, 'exchange'>;
  protected readonly json: Caller;
  private readonly observer: Observer | undefined;
  /** The registrations of event handlers that wait for the database. */
  private readonly registrations = new Set<(opened: Opened<Database>) => void>();
  private db: Database | undefined;
  protected opening: Promise<this> | undefined;

  constructor(
    open: Opener<Database>,
    private readonly identity: () => Pick<DatabaseOptions, 'region' | 'credentials'>,
    observe?: (channel: LazyChannel<Database>) => Observer | undefined,
  ) {
    let first: Opened<Database> | undefined;
    const channel = new LazyChannel(async (signal) => {
      const opened = await open(signal).catch((error) => {
        // Before any error handler runs, which may call `ready()` to retry.
        if (isTransient(error)) this.opening = undefined;
        throw error;
      });
      first ??= opened;
      // Attempts may overlap.
      if (opened !== first) return opened.db.close().then(() => first!);
      this.db = opened.db;
      for (const register of this.registrations) register(opened);
      return opened;
    });
    this.channel = channel;
    this.observer = observe?.(channel);
    this.json = jsonCaller(channel, this.observer);
    this.endpoint = new HttpChannel(channel, () => channel.opened!.backend.clock.callersNow(), this.observer);
    Object.assign(this, queuedMethods(channel, handleMethods));
  }

  /** The promise is cached, as React's `use()` requires. */
  ready(): Promise<this> {
    this.opening ??= new Promise((resolve, reject) => {
      const start = () => {
        resolve(this);
        return () => {};
      };
      this.channel.observe(start, reject);
    });
    this.opening.catch(() => {});
    return this.opening;
  }

  documentClient(options?: DocumentClientOptions): DocumentClient {
    const config = { region: async () => this.clientConfig().region, requestHandler: this.requestHandler() };
    return new DocumentClient(this.channel, config, options, this.observer);
  }

  requestHandler(): SdkRequestHandler {
    return sdkRequestHandler(this.endpoint);
  }

  clientConfig(): SdkClientConfig {
    const { region = 'local-1', credentials } = this.identity() ?? {};
    return sdkClientConfig({ region, credentials }, this.requestHandler());
  }

  fetch(input: Request | string | URL, init?: RequestInit): Promise<Response> {
    return answerFetch(this.endpoint, input, init);
  }

  live(query: unknown, handler: LiveHandler<never>, failed?: LiveErrorHandler): () => void {
    return openLive(this.json, query, handler, failed);
  }

  on(event: string, handler: () => void): () => void {
    // Only a connection can lead to a replica.
    checkHandler(event === 'sync' && event in this ? 'storage' : event, handler);
    if (this.db !== undefined) return this.db.on(event, handler);
    let stop: (() => void) | undefined;
    const register = ({ db, events: { latest } }: Opened<Database>): void => {
      stop = db.on(event, handler);
      // The outage began before the database was open here.
      if (event === 'storage' && latest.state !== 'saved')
        hostMicrotask(() => outsideKvContext(handler as StorageEventHandler, latest));
    };
    this.registrations.add(register);
    return () => {
      this.registrations.delete(register);
      stop?.();
    };
  }

  close(): Promise<void> {
    this.opening = undefined;
    return this.channel.close();
  }
}
