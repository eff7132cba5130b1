// The applications of the soak test. The live data of each stops growing within the first month.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { ALL, attribute, key } from '../tests/support/definitions.mjs';

const HOUR_SECONDS = 3_600;

/** Reproducible text that does not compress away. */
const text = (n, outputLength) => createHash('shake256', { outputLength }).update(String(n)).digest('base64');
const idOf = (n) => text(n, 12);
const table = (TableName) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id')],
  KeySchema: [key('id')],
});
const itemCount = async (db, TableName) => (await db.describeTable({ TableName })).Table.ItemCount;

// Each takes its steps per hour. `step(doc, n, ms)` runs the n-th step, and `check(db)` verifies the data at the end of a month.

/** A session is read and extended after an hour, and expires two days later. */
export function sessionStore(rate) {
  const [TableName, lifeHours] = ['Sessions', 48];
  return {
    async create(db) {
      await db.createTable(table(TableName));
      await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
    },
    async step(doc, n, ms) {
      const expires = Math.floor(ms / 1000) + lifeHours * HOUR_SECONDS;
      await doc.put({ TableName, Item: { id: idOf(n), expires, data: text(n, 600) } });
      if (n < rate) return;
      const { Item } = await doc.get({ TableName, Key: { id: idOf(n - rate) } });
      await doc.put({ TableName, Item: { ...Item, expires } });
    },
    async check(db) {
      const hours = (await itemCount(db, TableName)) / rate;
      assert.ok(hours >= lifeHours && hours <= lifeHours + 3, `the sessions of ${hours} hours are stored`);
    },
  };
}

/** A worker finds the oldest job through a GSI, claims it and deletes it. The backlog is one day. */
export function jobQueue(rate) {
  const [TableName, IndexName, backlog] = ['Jobs', 'byStage', 24 * rate];
  return {
    create: (db) =>
      db.createTable({
        ...table(TableName),
        AttributeDefinitions: [attribute('id'), attribute('stage'), attribute('serial', 'N')],
        GlobalSecondaryIndexes: [{ IndexName, KeySchema: [key('stage'), key('serial', 'RANGE')], Projection: ALL }],
      }),
    async step(doc, n) {
      await doc.put({ TableName, Item: { id: idOf(n), stage: 'pending', serial: n, payload: text(n, 600) } });
      if (n < backlog) return;
      const stage = (value) => ({ TableName, ExpressionAttributeValues: { ':stage': value } });
      const { Items } = await doc.query({ ...stage('pending'), IndexName, KeyConditionExpression: 'stage = :stage', Limit: 1 });
      assert.equal(Items[0].serial, n - backlog);
      const Key = { id: Items[0].id };
      await doc.update({ ...stage('running'), Key, UpdateExpression: 'SET stage = :stage' });
      await doc.delete({ TableName, Key });
    },
    check: async (db) => assert.equal(await itemCount(db, TableName), backlog),
  };
}

/** A transfer with an idempotency token updates two accounts, adds an entry and deletes the one of a week ago. Entries have a stream. */
export function ledger(rate) {
  const [accounts, entries] = [50 * rate, 7 * 24 * rate];
  const add = (account, amount) => ({
    Update: {
      TableName: 'Accounts',
      Key: { id: idOf(account % accounts) },
      UpdateExpression: 'ADD balance :amount',
      ExpressionAttributeValues: { ':amount': amount },
    },
  });
  return {
    async create(db) {
      await db.createTable(table('Accounts'));
      await db.createTable({ ...table('Entries'), StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } });
    },
    step(doc, n) {
      const amount = 1 + (n % 97);
      const TransactItems = [
        add(n, -amount),
        add(n + 1 + (n % 43), amount),
        { Put: { TableName: 'Entries', Item: { id: idOf(n), amount, note: text(n, 150) } } },
        { Delete: { TableName: 'Entries', Key: { id: idOf(n - entries) } } },
      ];
      return doc.transactWrite({ TransactItems, ClientRequestToken: idOf(n) });
    },
    async check(db) {
      let [total, ExclusiveStartKey] = [0, undefined];
      do {
        const page = await db.documentClient().scan({ TableName: 'Accounts', ExclusiveStartKey });
        for (const { balance } of page.Items) total += balance;
        ExclusiveStartKey = page.LastEvaluatedKey;
      } while (ExclusiveStartKey !== undefined);
      assert.deepEqual([total, await itemCount(db, 'Entries')], [0, entries]);
    },
  };
}
