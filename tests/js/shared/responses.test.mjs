// The states of the round in flight. The model's seeds rarely hand over between the result of a round and its end.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';

const { deferred } = await load('base/deferred.js');
const { Responses } = await load('database/shared-log/responses.js');

const [READ, WRITE] = [1, 2];
const [STARTED, ARRIVED] = [7, 8];

/** Sends a round for a write that has overtaken a read. Another task arrives after that. */
function send(kind) {
  const tasks = { lastStarted: STARTED, lastNumber: ARRIVED };
  const responses = new Responses(tasks, deferred);
  responses.noteWrite(WRITE);
  const response = responses.add(true);
  responses.noteSent(responses.take(WRITE), kind);
  tasks.lastStarted = ++tasks.lastNumber;
  return { responses, response };
}

test('the writes of a lost commit are no longer in doubt, so a successor executes them again', async () => {
  const { responses, response } = send('commit');
  assert.equal(responses.inDoubtThrough, STARTED);
  responses.noteResult(false);
  assert.deepEqual([responses.inDoubtThrough, responses.progress.committed, responses.isChecked(WRITE)], [0, 0, false]);
  assert.equal(responses.confirmedThrough, ARRIVED);
  responses.rejectAll(new Error('handed over'));
  await assert.rejects(response, /handed over/);
});

test('an overtaken read waits for a lost commit, unless it belongs to the next session', () => {
  const { responses, response } = send('commit');
  responses.noteResult(false);
  assert.equal(responses.overtakingRound(READ), response);
  assert.equal(responses.overtakingRound(WRITE + 1), undefined);
  responses.beginSession();
  assert.equal(responses.overtakingRound(READ), undefined);
});

test('the writes of a successful commit are in doubt until its round ends', () => {
  const { responses } = send('commit');
  responses.noteResult(true);
  assert.deepEqual([responses.inDoubtThrough, responses.progress.committed], [STARTED, WRITE]);
  assert.deepEqual([responses.isChecked(WRITE), responses.isChecked(WRITE + 1)], [true, false]);
  responses.endRound();
  assert.equal(responses.inDoubtThrough, 0);
});

test('a check commits nothing, and overtakes no read', () => {
  for (const isConfirmed of [true, false]) {
    const { responses } = send('check');
    responses.noteResult(isConfirmed);
    assert.deepEqual(
      [responses.inDoubtThrough, responses.progress.committed, responses.overtakingRound(READ)],
      [0, 0, undefined],
    );
  }
});
