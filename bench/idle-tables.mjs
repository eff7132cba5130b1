// The cost of a stored put beside idle tables. The storage is in memory, so that no I/O hides it.

import { MemoryStorage, Snowglobe } from 'snowglobe';
import { ALL, attribute, key } from '../tests/support/definitions.mjs';
import { duration, printTable, printTarget, ratio } from './report.mjs';
import { measure } from './rounds.mjs';

const TABLES = 2_000;
/** Enough that each round includes a checkpoint. */
const PUTS = 25_000;
const TIMES_MAX = 1.5;

const plain = (TableName) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id')],
  KeySchema: [key('id')],
});

async function createWithFeatures(db, TableName) {
  await db.createTable({
    ...plain(TableName),
    AttributeDefinitions: [attribute('id'), attribute('owner')],
    GlobalSecondaryIndexes: [{ IndexName: 'byOwner', KeySchema: [key('owner')], Projection: ALL }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
  });
  await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
  await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } });
  await db.documentClient().put({ TableName, Item: { id: 'a', owner: 'b', expires: Math.floor(Date.now() / 1000) + 86_400 } });
}

async function subject(name, createIdle) {
  const db = await Snowglobe.open({ storage: new MemoryStorage() });
  await db.createTable(plain('Busy'));
  await Promise.all(Array.from({ length: TABLES }, (_, n) => createIdle?.(db, `Idle${n}`)));
  await db.compact();
  const doc = db.documentClient();
  const put = (n) => doc.put({ TableName: 'Busy', Item: { id: `item${n % 1_000}`, n, text: 'x'.repeat(100) } });
  return { name, db, operations: { put } };
}

export async function measureIdleTables({ rounds }) {
  const beside = `Beside ${TABLES.toLocaleString('en')}`;
  const subjects = [
    await subject('Alone'),
    await subject(`${beside} empty tables`, (db, name) => db.createTable(plain(name))),
    await subject(`${beside} tables with an item, a GSI, a stream, TTL and PITR`, createWithFeatures),
  ];
  const now = () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  };
  const results = await measure(subjects, ['put'], { rounds, burst: PUTS, now });
  const times = subjects.map(({ name }) => results[name].put.median);
  printTable('Idle tables', [
    ['', 'CPU time per stored put', 'Ratio'],
    ...subjects.map(({ name }, at) => [name, duration(times[at]), ratio(times[at] / times[0])]),
  ]);
  printTarget(Math.max(...times) <= TIMES_MAX * times[0], `target ${TIMES_MAX}×`);
  for (const { db } of subjects) await db.close();
}
