// The sources that only `snowglobe/kv` accepts: options of a database, and Durable Object bindings.
import type { OpenOptions, Snowglobe } from '../api/snowglobe.js';
import { absolutePath } from '../base/paths.js';
import type { Address } from './call-guard.js';
import { borrow, hasMethod, isClientSource, type Opener } from './connection.js';
import { expect } from './expect.js';
import { openStore } from './store.js';
import { kvTable } from './table.js';
import { isPlainObject, typeName } from './tagged-json.js';
import type { Kv, KvOptions } from './types.js';
import { wrongBinding } from './wrong-binding.js';

/** The parts of the package that an entry loads. */
interface Host {
  readonly Snowglobe?: Pick<typeof Snowglobe, 'lazy'>;
  connect?(binding: never, name: string): object;
}

function storageOf({ storage = 'auto', durability }: OpenOptions): OpenOptions['storage'] {
  if (storage === 'auto') {
    if ('indexedDB' in globalThis) return 'indexeddb';
    throw new TypeError(
      "Outside a browser, openKv() needs a storage, such as { storage: { directory: './data' } } or { storage: 'memory' }",
    );
  }
  const { directory, followers } = Object(storage);
  const isDefault = directory !== undefined && !hasMethod(storage, 'get') && followers === undefined;
  return isDefault && durability !== 'relaxed' ? { ...Object(storage), followers: true } : storage;
}

/** Identifies the database of a binding or of options. A binding has the address of its connection. */
function hostAddress(source: unknown = {}): Address | undefined {
  if (hasMethod(source, 'idFromName')) return [source, 'snowglobe'];
  if (isClientSource(source)) return undefined;
  const { storage = 'auto', name = 'snowglobe' } = Object(source);
  if (storage === 'memory') return [{}];
  const isDirectory = !hasMethod(storage, 'get') && typeof storage?.directory === 'string';
  const place = isDirectory ? absolutePath(storage.directory) : storage;
  return [place === 'auto' ? 'indexeddb' : place, name];
}

type Owned = ReturnType<typeof Snowglobe.lazy>;

function closedWarning(name: string, newVersion: number | null): string {
  const reason = newVersion === null ? 'deleted' : `upgraded to version ${newVersion}`;
  const advice = newVersion === null ? '' : '. A new store with its own directory or name shares no database';
  return `snowglobe: the key-value store was closed because its database '${name}' is being ${reason}. Call openKv() again, or reload${advice}`;
}

/** An upgrade or a deletion ends live queries silently. If the store opened the database, only its watchers can tell the caller. */
export function openOnHost(
  source: unknown,
  options: KvOptions | undefined,
  host: Host,
  ClosedError: new () => Error,
): Kv & AsyncDisposable {
  let owned: Owned | undefined;
  const watchers = new Set<unknown>();
  const opener = hostOpener(host, (db) => {
    owned = db;
    const { name = 'snowglobe' } = Object(source);
    db.on('versionchange', ({ newVersion }) => watchers.size > 0 || console.warn(closedWarning(name, newVersion)));
  });
  const store = openStore(source, options, opener, ClosedError, hostAddress(source));
  type OnError = ((error: Error) => void) | undefined;
  function guarded(onError: OnError, start: (onError: OnError) => () => void): () => void {
    if (owned === undefined || typeof onError !== 'function') return start(onError);
    const stop = (): void => {
      watchers.delete(stop);
      unwatch();
      unlisten();
    };
    const fail = (error: Error): void => {
      stop();
      onError(error);
    };
    const unwatch = start(fail);
    const unlisten = owned.on('versionchange', () => fail(new ClosedError()));
    watchers.add(stop);
    return stop;
  }
  const { watch, watchList } = store;
  store.watch = (key, handler, onError) => guarded(onError, (fail) => watch(key, handler, fail));
  store.watchList = (prefix, handler, options) =>
    guarded(options?.onError, (onError) => watchList(prefix, handler, onError ? { ...options, onError } : options));
  return store;
}

const OPTIONS = "options such as { storage: { directory: './data' } } or { storage: 'memory' }";

const bindingError = (mistake: string): TypeError =>
  new TypeError(
    `openKv() expects the Durable Object binding of a KvObject, a database or a DynamoDBDocument, not ${mistake}. ` +
      "Export { KvObject } from 'snowglobe/cloudflare', bind it under durable_objects in Wrangler's configuration, and pass that binding. " +
      'For a store per tenant, pass connect(binding, name). ' +
      `Outside a Worker, it also accepts ${OPTIONS}`,
  );

function describe(source: unknown): string {
  if (source === undefined) return 'undefined, which is the value of a missing binding';
  return isPlainObject(source) ? 'storage options or the whole env' : `a value of type ${typeName(source)}`;
}

function rejectEnv(source: object): void {
  const bindings = Object.entries(source).filter(([, value]) => hasMethod(value, 'idFromName') && !wrongBinding(value));
  const calls = bindings.map(([name]) => `openKv(env.${name})`).join(' or ');
  if (calls) throw new TypeError(`openKv() expects the binding of a KvObject, not the whole env: call ${calls}`);
}

function hostOpener({ Snowglobe, connect }: Host, onOwned: (db: Owned) => void): Opener {
  return (given, TableName) => {
    const source = given === undefined ? {} : given;
    const mistake = wrongBinding(source);
    if (mistake !== undefined) throw bindingError(mistake);
    if (hasMethod(source, 'idFromName')) {
      if (!connect) throw new TypeError("This bundle is for browsers: pass connect(binding, 'snowglobe') to openKv()");
      const connection = connect(source as never, 'snowglobe');
      return connection instanceof Promise ? connection.then(borrow) : borrow(connection);
    }
    if (isClientSource(source)) return borrow(source);
    if (isPlainObject(source) && !('storage' in source)) rejectEnv(source);
    if (!Snowglobe) throw bindingError(describe(given));
    const isStorage = hasMethod(source, 'batch') || hasMethod(source, 'unsafe');
    expect(!isStorage, 'A storage', 'an adapter in the options: openKv({ storage: adapter })');
    if (!isPlainObject(source))
      throw new TypeError(
        `openKv() expects ${OPTIONS}, a database, the binding of a KvObject or a DynamoDBDocument, not ${describe(source)}`,
      );
    expect(source.template === undefined, 'template', 'omitted: open a database with kvTable instead');
    const template = source.readOnly ? undefined : { ...kvTable, TableName };
    const owned = Snowglobe.lazy({ ...source, storage: storageOf(source), template });
    onOwned(owned);
    return { doc: owned.documentClient(), owned };
  };
}
