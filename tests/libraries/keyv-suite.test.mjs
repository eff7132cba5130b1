// Keyv's compliance suite for storage adapters. It takes its runner as an argument and imports neither Vitest nor sqlite3, so `overrides`
// in package.json replaces those dependencies with a small one.

import assert from 'node:assert/strict';
import { after, afterEach, beforeEach, describe, it, mock } from 'node:test';
import keyvTestSuite from '@keyv/test-suite';
import Keyv from 'keyv';
import { keyvStore, openKv } from 'snowglobe/kv';

const expect = (actual) => ({
  toBe: (expected) => assert.equal(actual, expected),
  toEqual: (expected) => assert.deepEqual(actual, expected),
  toBeTruthy: () => assert.ok(actual),
  toBeFalsy: () => assert.ok(!actual),
  toBeNull: () => assert.equal(actual, null),
  toBeUndefined: () => assert.equal(actual, undefined),
});

// The suite's TTLs are as short as a second, so the date advances only while it sleeps.
let now = Date.now();
const hostTimeout = setTimeout;
mock.method(Date, 'now', () => now);
mock.method(globalThis, 'setTimeout', (callback, ms = 0) =>
  hostTimeout(() => {
    now += ms;
    callback();
  }, ms),
);

for (const prefix of ['keyv:', 'cache/']) {
  describe(`with the prefix ${prefix}`, () => {
    const kv = openKv({ storage: 'memory', clock: { virtual: 0 } });
    after(kv.close);
    const runner = { beforeEach, afterEach, it: (name, body) => it(name, () => body({ expect })) };
    keyvTestSuite(runner, Keyv, () => keyvStore(kv, { prefix }));
  });
}
