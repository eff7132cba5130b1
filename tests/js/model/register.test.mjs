// The model must reject what a database may not do, and accept what it may.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Register, tick } from './register.mjs';

function written(register, label, view = 0) {
  const version = register.begin(label);
  register.acknowledge(version, view);
  return version;
}

test('a read that misses an acknowledged write is rejected, unless it began before the acknowledgement', () => {
  const register = new Register();
  written(register, 'a');
  const early = tick();
  written(register, 'b');
  assert.equal(register.read('a', 0, tick()), 'got a, expected b (acknowledged)');
  assert.equal(register.read('a', 0, early), undefined);
});

test('a write without a response may be lost, until somebody has seen it', () => {
  for (const see of [(register) => register.read('b', 0, tick()), (register, version) => register.observe(version, 0)]) {
    const register = new Register();
    written(register, 'a');
    const version = register.begin('b');
    assert.equal(register.read('a', 0, tick()), undefined);
    see(register, version);
    assert.equal(register.read('a', 0, tick()), 'got a, expected b (read)');
  }
});

test('a write that was lost in a crash does not come back', () => {
  const register = new Register();
  register.begin('a');
  register.settle();
  assert.equal(register.read(undefined, 0, tick()), undefined);
  assert.equal(register.read('a', 0, tick()), 'got a, expected absent (acknowledged)');
});

test('a region may lag behind until replication has settled', () => {
  const register = new Register(2);
  written(register, 'a', 0);
  assert.equal(register.read(undefined, 1, tick()), undefined);
  register.settle();
  assert.equal(register.read(undefined, 1, tick()), 'got absent, expected a (acknowledged)');
});

test('with relaxed durability, a crash takes back only what was not flushed', () => {
  const register = new Register();
  written(register, 'a');
  const flushed = tick();
  written(register, 'b');
  register.forgetAfter(flushed);
  assert.equal(register.read(undefined, 0, tick()), 'got absent, expected a (acknowledged) or b (unconfirmed)');
  assert.equal(register.read('a', 0, tick()), undefined);
});

test('an item that TTL has deleted does not come back', () => {
  const register = new Register();
  written(register, 'a');
  assert.equal(
    register.read(undefined, 0, tick(), () => true),
    undefined,
  );
  assert.match(register.read('a', 0, tick()), /^got a/);
});
