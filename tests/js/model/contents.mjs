// Reads whole tables and streams while no fault is active, and compares them.

import { isDeepStrictEqual } from 'node:util';
import { host } from './host.mjs';
import { tick } from './register.mjs';

export async function scan(instance, doc, input) {
  const items = [];
  let ExclusiveStartKey;
  do {
    const page = await instance.must(`scan ${JSON.stringify(input)}`, () => doc.scan({ ...input, ExclusiveStartKey }));
    items.push(...page.Items);
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey !== undefined);
  return items;
}

/** Scans a table in its home region, and compares it with the model. */
export async function readTable(instance, table) {
  const start = tick();
  const items = await scan(instance, instance.doc(table.home), { TableName: table.name, ConsistentRead: true });
  table.readAll(table.home, items, start);
  return items;
}

/** Describes the first difference between two lists of items, in any order. */
export function difference(actual, expected) {
  const [got, wanted] = [actual, expected].map((items) => new Map(items.map((item) => [item.id, item])));
  if (got.size < actual.length) return 'an item appears twice';
  const ids = [...new Set([...got.keys(), ...wanted.keys()])].filter((id) => !isDeepStrictEqual(got.get(id), wanted.get(id)));
  if (ids.length === 0) return undefined;
  const [is, was] = [got, wanted].map((items) => items.get(ids[0])?.label ?? 'absent');
  return `${ids[0]} is ${is}, expected ${was} (${ids.length} of ${wanted.size} items differ)`;
}

export function sameItems(world, what, actual, expected) {
  const wrong = difference(actual, expected);
  world.check(wrong === undefined, `${what}: ${wrong}`);
}

/** All streams of a table in a region, the oldest first: `{ arn, isEnabled, changes }`. Parent shards come before their children. */
export async function readStreams(instance, table, region) {
  const db = instance.db(region);
  const call = (method, input) => instance.must(`${region} ${table.name} ${method}`, () => db[method](input));
  const streams = [];
  for (const { StreamArn } of (await call('listStreams', { TableName: table.name })).Streams) {
    const { Shards, StreamStatus } = (await call('describeStream', { StreamArn })).StreamDescription;
    const depth = (shard) => (shard ? 1 + depth(Shards.find(({ ShardId }) => ShardId === shard.ParentShardId)) : 0);
    const changes = [];
    for (const { ShardId, SequenceNumberRange } of Shards.toSorted((one, other) => depth(one) - depth(other))) {
      // A closed shard that has expired is listed until its first read.
      const isOld = Number(ShardId.split('-')[1]) < host.now - 86_400_000;
      if (table.hasExpiredHistory && isOld && SequenceNumberRange.EndingSequenceNumber !== undefined) continue;
      let { ShardIterator } = await call('getShardIterator', { StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' });
      while (ShardIterator !== undefined) {
        const { Records, NextShardIterator } = await call('getRecords', { ShardIterator });
        for (const record of Records) changes.push(table.observeRecord('GetRecords', region, StreamArn, record));
        ShardIterator = Records.length > 0 ? NextShardIterator : undefined;
      }
    }
    streams.push({ arn: StreamArn, isEnabled: StreamStatus === 'ENABLED', changes });
  }
  return streams.sort((one, other) => (one.arn < other.arn ? -1 : 1));
}
