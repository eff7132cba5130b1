// Backfills outside the constructor, and calls from the alarm, with workerd's real input gates, alarms and sockets.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { attribute, include, key } from '../support/definitions.mjs';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

const TableName = 'Orders';
const PLAIN = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'N')],
  KeySchema: [key('id')],
};
const indexed = (...names) => ({
  ...PLAIN,
  AttributeDefinitions: [attribute('id', 'N'), attribute('group', 'N')],
  GlobalSecondaryIndexes: names.map((IndexName) => ({ IndexName, KeySchema: [key('group')], Projection: include(IndexName) })),
});
const timeout = 300_000;

let workerd;
before(async () => {
  workerd = startWorkerd(worker(await bundle({ entryPoints: [here('../workerd/limited-tenant.mjs')] }), ['Single', 'Shallow']));
});
after(() => workerd.dispose());

async function tenant(binding) {
  const url = `${(await workerd.ready).origin}/${binding}/shop`;
  const call = (method, input = null) =>
    json(workerd.dispatchFetch(`${url}/${method}`, { method: 'POST', body: JSON.stringify(input) }));
  const liveCount = async (query) => {
    const search = new URLSearchParams({ query: JSON.stringify(query) });
    const { webSocket } = await workerd.dispatchFetch(`${url}/live?${search}`, { headers: { Upgrade: 'websocket' } });
    const message = once(webSocket, 'message');
    webSocket.accept();
    const [{ data }] = await message;
    webSocket.close();
    return JSON.parse(data).count;
  };
  return { url, call, liveCount };
}

test('an object serves during the backfills of its template, and requests on the new indexes wait', { timeout }, async (t) => {
  const { url, call, liveCount } = await tenant('SINGLE');
  const deploy = async (config) => {
    await call('configure', config);
    await call('reset');
  };
  await call('configure', { template: PLAIN });
  await call('fill', 30_000);
  await deploy({ template: indexed('one', 'two') });
  // On a busy machine, the alarm completes the first index before the call arrives.
  const [statuses, ...counts] = await call('writeWhileWaiting', 'two');
  assert.deepEqual([statuses.at(-1), ...counts], ['CREATING', 11, 11]);

  await deploy({ template: indexed('three', 'four') });
  const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
  const sdk = new DynamoDB({ endpoint: `${url}/http`, region: 'local-1', credentials, maxAttempts: 1 });
  t.after(() => sdk.destroy());
  const [{ Count }, live] = await Promise.all([sdk.scan({ TableName, IndexName: 'four' }), liveCount({ IndexName: 'four' })]);
  assert.deepEqual([Count, live], [11, 11]);

  await deploy({ template: indexed('five', 'six'), readsEarly: 'six' });
  await call('getAlarm');
  // Each wake logs its count, and the alarm may have caused another.
  assert.deepEqual([...new Set(await call('takeLog'))], [11]);
});

test('shards that can call each other only from the alarm split, serve and are deleted', { timeout }, async () => {
  const { call, liveCount } = await tenant('SHALLOW');
  await call('configure', { template: indexed('one') });
  await call('fill', 150);
  const isSettled = (shards) => shards.length > 2 && shards.every(({ bytes }) => bytes < 300);
  while (!isSettled(await call('shards'))) await sleep(200);
  await call('fill', 150);
  for (let id = 0; id < 6; id += 1) assert.equal(await liveCount({ Key: { id } }), 1);

  await call('setAlarm', 0);
  const log = [];
  while (log.push(...(await call('takeLog'))) === 0) await sleep(100);
  await call('destroy', {});
  assert.deepEqual([log, await call('takeLog')], [[150], []]);
});
