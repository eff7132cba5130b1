// How a connection and a key-value store find the state of a Worker's request. tests/runtimes has the cases that need workerd.
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { load } from '../support/compiled.mjs';

let now = 0;
/** The running request; undefined in the global scope. */
let running;
let probes = 0;

// The module captures the clock when it is imported.
const clock = mock.method(performance, 'now', () => now);
const { PROBES_MAX, RequestScope, RequestScopes } = await load('base/request-scopes.js');
clock.mock.restore();

function asWorkerd(t) {
  globalThis.WebSocketPair = class {
    constructor() {
      const owner = running;
      if (owner === undefined) throw new Error('Disallowed operation called within global scope');
      this[0] = {
        get readyState() {
          probes += 1;
          if (running !== owner) throw new Error('Cannot perform I/O on behalf of a different request');
          return 1;
        },
      };
    }
  };
  t.after(() => delete globalThis.WebSocketPair);
}

class Scope extends RequestScope {
  isBusy = true;
}

function call(scopes, request, blocks) {
  running = request;
  return scopes.find(blocks) ?? scopes.enter(new Scope());
}

const callEach = (scopes, count) => Array.from({ length: count }, (_, request) => call(scopes, request));

test('other hosts have one scope', () => {
  const scopes = new RequestScopes();
  assert.equal(call(scopes, 'a'), call(scopes, 'b'));
});

test('each request has its own scope, and none inherits that of the global scope', (t) => {
  asWorkerd(t);
  const scopes = new RequestScopes();
  const [global, a, b] = [undefined, 'a', 'b'].map((request) => call(scopes, request));
  assert.equal(new Set([global, a, b]).size, 3);
  assert.equal(call(scopes, 'a'), a);
  assert.equal(call(scopes, 'b'), b);
});

test('a scope expires when it is idle, or a minute after it was the latest', (t) => {
  asWorkerd(t);
  for (const [isBusy, suspendedMs, isKept] of [
    [true, 60_000, true],
    [true, 60_001, false],
    [false, 0, false],
  ]) {
    const scopes = new RequestScopes();
    const own = call(scopes, 'a');
    now += 3_600_000;
    assert.equal(call(scopes, 'a'), own);
    now += 3_600_000;
    call(scopes, 'b');
    own.isBusy = isBusy;
    now += suspendedMs;
    call(scopes, 'c');
    assert.equal(call(scopes, 'a') === own, isKept);
  }
});

test('a call probes a bounded number of scopes, and only those that block it', (t) => {
  asWorkerd(t);
  const scopes = new RequestScopes();
  const [first, second] = callEach(scopes, 100);
  const isFirst = (scope) => scope === first;
  probes = 0;
  assert.equal(call(scopes, 0, isFirst), first);
  assert.equal(probes, 2);
  const again = call(scopes, 1);
  assert.equal(probes, 2 + 1 + PROBES_MAX);
  assert.deepEqual(
    scopes.findAll().map((scope) => [second, again].indexOf(scope)),
    [0, 1],
  );
  // An earlier scope of the request precedes the latest if only it blocks the call.
  assert.equal(call(scopes, 1, isFirst), again);
  assert.equal(
    call(scopes, 1, (scope) => scope === second),
    second,
  );
});

test('beyond the capacity, the oldest scope is dropped', (t) => {
  asWorkerd(t);
  const scopes = new RequestScopes(PROBES_MAX);
  const [, second] = callEach(scopes, PROBES_MAX + 2);
  running = 0;
  assert.deepEqual(scopes.findAll(), []);
  assert.equal(call(scopes, 1), second);
});
