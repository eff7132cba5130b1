// The histories that the reference accepts and rejects.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { MAIN } from './calls.mjs';
import { Reference } from './reference.mjs';

const { TableName } = MAIN;
const put = (sk, state) => ({
  state,
  isWrite: true,
  result: {},
  send: ({ doc }) => doc.put({ TableName, Item: { pk: 'p', sk } }).then(() => ({})),
});
const sees = (...result) => ({
  state: 'done',
  result,
  send: async ({ doc }) => (await doc.scan({ TableName })).Items.map(({ sk }) => sk),
});
const FLUSH = { state: 'done', isUnchecked: true, isFlush: true };
const CRASH = { hasCrashed: true };
const RELAXED = { hasCrashed: true, isRelaxed: true };

/** A history, how it ends, and all final states that it allows. */
const CASES = {
  'a failed write has no effect': [[put(1, 'failed'), put(2, 'done')], {}, [[2]]],
  'an aborted write may have an effect': [[put(1, 'aborted'), put(2, 'done')], {}, [[2], [1, 2]]],
  'an aborted write has no late effect': [[put(1, 'aborted'), sees()], {}, [[]]],
  'a read sees no later write': [[sees(1), put(1, 'done')], {}, []],
  'a crash keeps a prefix': [[put(1, 'pending'), put(2, 'pending')], CRASH, [[], [1], [1, 2]]],
  'a crash keeps all before an acknowledged write': [[put(1, 'pending'), put(2, 'done')], CRASH, [[1, 2]]],
  'a crash keeps what was read': [[put(1, 'pending'), sees(1), put(2, 'pending')], CRASH, [[1], [1, 2]]],
  'a crash keeps relaxed writes before a flush': [[put(1, 'done'), FLUSH, put(2, 'done'), sees(1, 2)], RELAXED, [[1], [1, 2]]],
  'a read before a crash sees earlier writes, also lost ones': [[put(1, 'pending'), sees()], CRASH, []],
};

for (const [name, [history, ending, allowed]] of Object.entries(CASES)) {
  test(name, async () => {
    const accepted = [];
    for (const state of [[], [1], [2], [1, 2]]) {
      const reference = new Reference(Snowglobe, await Snowglobe.open({ storage: 'memory', template: MAIN }));
      await reference.check(history, [sees(...state)], ending).then(
        () => accepted.push(state),
        ({ message }) => assert.match(message, /out of order|no prefix|final state/),
      );
      await reference.close();
    }
    assert.deepEqual(accepted, allowed);
  });
}
