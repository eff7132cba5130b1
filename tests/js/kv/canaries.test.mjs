// Removes each rule of progress from the compiled store. The model's round for that rule must then fail.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generator } from '../support/random.mjs';
import { checkProgress } from './model-progress.mjs';
import { patchedStore } from './patched-store.mjs';
import { perform } from './perform.mjs';
import { memoryKv } from './support.mjs';

/** By rule: the round, its failure, the file, and the text to replace. */
const CANARIES = {
  'retries take turns': ['a hot key', /took \d+ runs/, 'transaction', 'hasTimers && writes.length > 0', 'false'],
  'a retry locks its keys in one order': ['a hot key', /hangs/, 'retry-locks', '.sort()', ''],
  'retries that no longer write a key skip their turn': [
    'limited seats',
    /consecutive commits/,
    'retry-locks',
    '!last.written.includes(key)',
    'last.written.length === 0',
  ],
  'blind writers share a turn': ['blind writers', /consecutive commits/, 'retry-locks', "isBlind && 'write'", 'false'],
  'a turn expires': ['a nested retry', /hangs/, 'retry-locks', 'hostTimeout(unlocked.resolve, BACKOFF_MS_MAX)', 'undefined'],
  'a reader gets a snapshot': ['a reader', /attempts conflicted/, 'transaction', 'count > 0 && writes.length === 0', 'false'],
  'a snapshot serves the reads': ['a reader', /equal/, 'transaction', 'item = snapshot?.has(Key.sk)', 'item = false'],
  'another key is validated': [
    'a reader of another key',
    /equal/,
    'transaction',
    'reads.every(({ Key })',
    'reads.some(({ Key })',
  ],
  "a commit checks its snapshot's versions": [
    'a reader that writes',
    /equal/,
    'transaction',
    'access.version = versionIn(item)',
    'if (!snapshot) $&',
  ],
  'a forgotten read rejects': ['a forgotten read', /equal/, 'tracked-read', 'onAwait();', 'onAwait(); onResume();'],
  'a spread read rejects': ['a spread read', /equal/, 'tracked-read', 'enumerable: true', 'enumerable: false'],
  'an unused read commits': ['an unused read', /equal/, 'tracked-read', 'this.#tracker = tracker;', '$& tracker.onAwait();'],
  'a call in a transaction rejects': [
    'a call in a transaction',
    /equal/,
    'store',
    "guard.run('transaction', fn, tx)",
    'fn(tx)',
  ],
  'a write in an update rejects': ['a call in an update', /equal/, 'store', "guard.run('update', fn, value)", 'fn(value)'],
  'a read in an update succeeds': ['a call in an update', /equal/, 'call-guard', "access === 'write'", 'true'],
};

/** In memory, a store that is not deadlocked has a timer, or ends within the current turn of the event loop. */
async function unlessHanging(work) {
  let timer;
  const hanging = new Promise((_, reject) => {
    timer = setInterval(() => {
      if (process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length === 1) reject(new Error('it hangs'));
    }, 50);
  });
  return Promise.race([work, hanging]).finally(() => clearInterval(timer));
}

for (const [rule, [round, failure, ...patch]] of Object.entries(CANARIES)) {
  test(`the model fails unless ${rule}`, async (t) => {
    // Without jitter, no retry succeeds by luck.
    t.mock.method(Math, 'random', () => 0);
    const { doc, kv } = await memoryKv(t);
    const run = (store) =>
      unlessHanging(checkProgress(generator(1), (call) => perform(store, call), 'seed 1', { names: [round] }));
    await run(kv);
    const { openStore, borrow } = await import(`data:text/javascript,${encodeURIComponent(await patchedStore(...patch))}`);
    await assert.rejects(run(openStore(doc, undefined, borrow, Error)), failure);
  });
}
