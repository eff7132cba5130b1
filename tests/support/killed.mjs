// Kills a process that writes to a folder, again and again, and looks whether everything that was answered is there. By hand:
// `node tests/support/killed.mjs 1000`.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { Snowglobe } from 'snowglobe';
import { TableName } from './killed-writer.mjs';
import { tuningFlags } from './package.mjs';

const WRITER = fileURLToPath(new URL('killed-writer.mjs', import.meta.url));

/** Has a process write until so many writes were answered, and kills it. `answered` gets how often each item was written. */
async function killAfter(writes, directory, round, answered) {
  const child = spawn(process.execPath, [...tuningFlags, WRITER, directory, round], { stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(child, 'close');
  let [count, synchronous] = [0, 0];
  for await (const line of createInterface({ input: child.stdout })) {
    const [id, times, isSynchronous] = JSON.parse(line);
    if (isSynchronous) synchronous += 1;
    answered.set(id, Math.max(times, answered.get(id) ?? 0));
    count += 1;
    if (count === writes) child.kill('SIGKILL');
  }
  assert.deepEqual(await closed, [null, 'SIGKILL'], `round ${round}`);
  return synchronous;
}

async function itemsOf(doc, index) {
  const writes = new Map();
  const balances = [];
  for (let page; page === undefined || page.LastEvaluatedKey;) {
    page = await doc.scan({ TableName, ...index, ExclusiveStartKey: page?.LastEvaluatedKey });
    for (const item of page.Items) {
      writes.set(item.id, item.writes);
      if (item.balance !== undefined) balances.push(item.balance);
    }
  }
  return { writes, balances };
}

/** How many transfers have left a receipt. */
async function receiptsOf(doc) {
  let count = 0;
  for (let page; page === undefined || page.LastEvaluatedKey;) {
    page = await doc.query({
      TableName,
      IndexName: 'byKind',
      KeyConditionExpression: 'kind = :receipt',
      ExpressionAttributeValues: { ':receipt': 'receipt' },
      Select: 'COUNT',
      ExclusiveStartKey: page?.LastEvaluatedKey,
    });
    count += page.Count;
  }
  return count;
}

/** How often each item was written, as the stream tells it. */
async function recordsOf(db) {
  const { Streams } = await db.listStreams({ TableName });
  const [{ StreamArn }] = Streams;
  const { StreamDescription } = await db.describeStream({ StreamArn });
  const writes = new Map();
  for (const { ShardId } of StreamDescription.Shards) {
    let { ShardIterator } = await db.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' });
    for (let found = 1; found > 0;) {
      const { Records, NextShardIterator } = await db.getRecords({ ShardIterator });
      for (const { dynamodb } of Records) {
        const id = dynamodb.Keys.id.S;
        writes.set(id, (writes.get(id) ?? 0) + 1);
      }
      found = Records.length;
      ShardIterator = NextShardIterator;
    }
  }
  return writes;
}

const sorted = (map) => [...map].sort(([a], [b]) => (a < b ? -1 : 1));

/** Looks whether the table has everything, no transaction in part, and agrees with its index and its stream. */
async function check(directory, answered) {
  const db = await Snowglobe.open({ storage: { directory } });
  const doc = db.documentClient();
  const { writes, balances } = await itemsOf(doc);
  for (const [id, times] of answered)
    assert.ok(writes.get(id) >= times, `${id}: ${times} writes answered, ${writes.get(id)} there`);
  assert.deepEqual(sorted((await itemsOf(doc, { IndexName: 'byKind' })).writes), sorted(writes), 'the index');
  assert.deepEqual(sorted(await recordsOf(db)), sorted(writes), 'the stream');
  const receipts = await receiptsOf(doc);
  const transfers = [...writes].reduce((sum, [id, times]) => (id.startsWith('account-') ? sum + times / 2 : sum), 0);
  assert.equal(transfers, receipts, 'each transfer has written two accounts');
  assert.equal(
    balances.reduce((sum, balance) => sum + balance, 0),
    0,
    'what has left one account has come to another',
  );
  await db.close();
  return writes.size;
}

/** Kills so many processes, one after another in the same folder; returns how many items there are then. */
export async function killRounds(rounds) {
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  const answered = new Map();
  try {
    let synchronous = 0;
    for (let round = 0; round < rounds; round += 1)
      synchronous += await killAfter(1 + ((round * 97) % 400), directory, round, answered);
    assert.ok(rounds < 2 || synchronous > 0, 'no commit has finished within its call');
    return await check(directory, answered);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

if (import.meta.main) {
  const rounds = Number(process.argv[2] ?? 1000);
  console.log(`${rounds} processes killed; ${await killRounds(rounds)} items, all as answered`);
}
