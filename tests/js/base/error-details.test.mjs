// Tabs, processes and Workers of different releases exchange errors. tests/released/error-details.json has the fields that 0.4.0 added.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readJson } from '../../released/values.mjs';
import { load } from '../support/compiled.mjs';

const { deserializeError, failureOf } = await load('base/serialized-error.js');
const { ObjectChannel } = await load('integrations/cloudflare/client/channel.js');
const { causes, hint, misconfigured } = readJson('error-details');
const received = (failure) => deserializeError(failure, (httpStatusCode) => ({ httpStatusCode }));

test('causes, their codes and hints are read and written as frozen', () => {
  const { cause } = received(causes);
  assert.deepEqual([cause.reason, cause.cause.code, received(hint).hint], ['full', 'ENOSPC', 'Create the table']);
  for (const failure of [causes, hint]) assert.deepEqual(failureOf(received(failure)), failure);
});

test("an object's configuration error is recognised, and not retried", async (t) => {
  const send = t.mock.fn(() => Promise.reject(new Error(misconfigured)));
  const router = { target: () => ({ shard: 0 }), sender: () => send, noteCall() {}, nameOf: () => 'shop', keyOf: () => 'shop' };
  await assert.rejects(new ObjectChannel(router).inquire('GetItem'), { message: /^Invalid SnowglobeObject.*regoin$/ });
  assert.equal(send.mock.callCount(), 1);
});
