// The sources that only `snowglobe/kv` accepts: options of a database, and Durable Object bindings.
import type { OpenOptions, Snowglobe } from '../../api/snowglobe.js';
import { borrow, hasMethod, isClientSource, type Opener } from './connection.js';
import { expect } from './expect.js';
import { kvTable } from './table.js';
import { isPlainObject } from './tagged-json.js';

/** The parts of the package that an entry loads. */
interface Host {
  readonly Snowglobe?: Pick<typeof Snowglobe, 'lazy'>;
  connect?(binding: never, name: string): object;
}

function storageOf({ storage = 'auto', durability }: OpenOptions): OpenOptions['storage'] {
  if (storage === 'auto') {
    if ('indexedDB' in globalThis) return 'indexeddb';
    throw new TypeError(
      "Outside a browser, openKv() needs a storage, such as { storage: { directory: './data' } } or 'memory'",
    );
  }
  const { directory, followers } = Object(storage);
  const isDefault = directory !== undefined && !hasMethod(storage, 'get') && followers === undefined;
  return isDefault && durability !== 'relaxed' ? { ...Object(storage), followers: true } : storage;
}

export function hostOpener({ Snowglobe, connect }: Host): Opener {
  return (source = {}, TableName) => {
    if (hasMethod(source, 'idFromName')) {
      if (!connect) throw new TypeError("This bundle is for browsers: pass connect(binding, 'snowglobe') to openKv()");
      const connection = connect(source as never, 'snowglobe');
      return connection instanceof Promise ? connection.then(borrow) : borrow(connection);
    }
    if (isClientSource(source) || !isPlainObject(source)) return borrow(source);
    if (!Snowglobe)
      throw new TypeError('In a Worker, openKv() expects a Durable Object binding or a database, not storage options');
    expect(source.template === undefined, 'template', 'omitted: open a database with kvTable instead');
    const template = source.readOnly ? undefined : { ...kvTable, TableName };
    const owned = Snowglobe.lazy({ ...source, storage: storageOf(source), template });
    return { doc: owned.documentClient(), owned };
  };
}
