// Errors are handled by their codes, and by their messages only if an earlier release has sent them.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';

const { failureCodeOf } = await load('base/failure-code.js');
const { deserializeError, failureOf } = await load('base/serialized-error.js');
const { isOutOfSpace } = await load('integrations/sync/protocol.js');
const { ObjectChannel } = await load('integrations/cloudflare/client/channel.js');
const { failureFrame } = await load('integrations/cloudflare/protocol.js');

const EARLIER_MESSAGES = {
  storageFull: 'The storage is full. Delete items',
  memoryFull: 'Not enough memory for this request',
  rolledBack: 'Shard 1 (snowglobe-shard:1:1) was rolled back to an earlier time than the other shards',
};
const unavailable = (fields) => ({ name: 'ServiceUnavailable', status: 503, message: 'Reworded', ...fields });
const formsOf = (failureCode) => [unavailable({ failureCode }), unavailable({ message: EARLIER_MESSAGES[failureCode] })];
const received = (failure) => deserializeError(JSON.parse(JSON.stringify(failure)), () => ({}));

test('a code survives forwarding, and adds no visible field', () => {
  for (const code of Object.keys(EARLIER_MESSAGES)) {
    for (const failure of formsOf(code)) {
      const error = received(failureOf(received(failure)));
      assert.equal(failureCodeOf(error), code);
      assert.deepEqual(Object.keys(error), Object.keys(received(unavailable())));
    }
  }
});

test('a replica recognizes a full memory', () => {
  assert.deepEqual([...formsOf('memoryFull'), unavailable()].map(received).map(isOutOfSpace), [true, true, false]);
});

test('a read is not retried on a shard that was rolled back', async (t) => {
  t.mock.method(Math, 'random', () => 0);
  const attemptsOf = async (failure) => {
    const send = t.mock.fn(async () => failureFrame(failure));
    const router = {
      isSpread: true,
      target: () => ({ shard: 1 }),
      sender: () => send,
      learn: (frame) => frame,
      noteCall() {},
      nameOf: () => 'shop',
      keyOf: () => Symbol(),
    };
    await assert.rejects(new ObjectChannel(router).inquire('GetItem'), { name: 'ServiceUnavailable' });
    return send.mock.callCount();
  };
  assert.deepEqual(await Promise.all([...formsOf('rolledBack'), unavailable()].map(attemptsOf)), [1, 1, 4]);
});
