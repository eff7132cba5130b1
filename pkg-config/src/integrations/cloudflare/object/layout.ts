// `static storageLayout`, and the object's part of `connect().migrateLayout()`.
import { expect } from '../../../base/checks.js';
import { DurableObjectStorage } from '../../../hosts/durable-object/durable-object.js';
import { valueTableOf } from '../../../hosts/durable-object/value-table.js';
import { MIGRATE_LAYOUT } from '../protocol.js';
import type { ObjectService, ServiceHost } from './service.js';
import { decodeJson, encodeJson, NO_BYTES } from './spread/peers.js';

/** Where a database keeps its large values: in a SQL table, or in the key-value storage, which earlier releases can read. */
export type StorageLayout = 'table' | 'key-value';

/** @throws TypeError */
export function checkLayout(layout: unknown = 'table'): StorageLayout {
  expect(layout === 'table' || layout === 'key-value', 'static storageLayout', layout, "'table' or 'key-value'");
  return layout as StorageLayout;
}

export function layoutService(host: ServiceHost): ObjectService {
  const { storage } = host.ctx;

  async function stepHere(): Promise<Uint8Array> {
    // The marker would count as a database.
    if (host.isEmpty()) return encodeJson(true);
    await host.loaded((session) => {
      const reject = (message: string) => session.serviceError('ValidationException', 400, `migrateLayout() ${message}`);
      if (host.layout === 'key-value') throw reject("contradicts static storageLayout = 'key-value'");
      if (!valueTableOf(storage).hasSqlite()) throw reject('requires a SQLite-backed object');
    });
    return encodeJson(host.isEmpty() || (await new DurableObjectStorage(storage).migrateLayout(host.settings.name)));
  }

  async function stepEverywhere(): Promise<Uint8Array> {
    if (host.isEmpty()) return encodeJson(true);
    const shards = await host.shardNumbers();
    const results = await Promise.all(shards.map((shard) => host.callShard(shard, 'migrateLayout', NO_BYTES)));
    // A child that began before its parent's migration has the key-value layout.
    const hasSplit = (await host.shardNumbers()).some((shard) => !shards.includes(shard));
    return encodeJson(!hasSplit && results.every((result) => decodeJson(result) === true));
  }

  return { operations: { [MIGRATE_LAYOUT]: stepEverywhere }, shardOperations: { migrateLayout: stepHere } };
}
