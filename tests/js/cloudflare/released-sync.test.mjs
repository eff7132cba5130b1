// The frozen object of tests/released/object-sync.mjs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Socket, syncedShop } from '../../released/object-sync.mjs';
import { loadFixture } from '../../released/spread.mjs';
import { time } from './simulated-object.mjs';

const RETRIES_KEY = 'snowglobe/sync-retries';

async function open(intercept) {
  const socket = new Socket();
  const shop = syncedShop(socket, intercept);
  const { pull, tags, attachment } = await loadFixture(shop, 'object-sync');
  Object.assign(socket, { tags, attachment: { ...attachment, watched: Int32Array.from(attachment.watched.split(',')) } });
  // The fixture's client sent no writers. Its cursor is what matters.
  return { shop, socket, pull: JSON.stringify({ ...JSON.parse(pull), writers: [] }) };
}

// It is first, because time does not return to that of the fixture.
test('a hibernated socket gets the hints of its partition until it expires', async () => {
  const { shop, socket } = await open(() => {});
  await shop.untilAsleep();
  await shop.putTask('unwatched', { list: 'work' });
  await shop.untilAsleep();
  assert.deepEqual([socket.sent, socket.closedWith], [['wake'], undefined]);
  await shop.root.advance(socket.attachment.expiry - time.now);
  await shop.putTask('late');
  await shop.untilAsleep();
  assert.deepEqual([socket.sent, socket.closedWith], [['wake'], 1012]);
});

test('the subscription resumes at the failed batch, which then reaches the replica', async () => {
  const batches = [];
  const { shop, pull } = await open((ids) => batches.push(ids));
  await shop.untilAsleep();
  assert.deepEqual([batches, shop.root.disk.values.has(RETRIES_KEY)], [[['retried']], false]);
  // The fixture has no record of its stream, so the replica reloads.
  const [{ isReset, items }] = JSON.parse(await shop.wait(shop.handle(pull))).pull.pages;
  assert.deepEqual([isReset, items.map(({ id }) => id.S)], [true, ['logged', 'retried']]);
});

test('another failure continues the stored count of retries', async (t) => {
  t.mock.method(console, 'error', () => {});
  const fail = t.mock.fn(() => assert.fail('it fails again'));
  const { shop } = await open(fail);
  const retries = () => [...shop.root.disk.values.get(RETRIES_KEY).values()];
  const [before] = retries();
  await shop.root.advance(1_000);
  assert.equal(fail.mock.callCount(), 1);
  assert.deepEqual(retries(), [{ ...before, count: before.count + 1 }]);
});
