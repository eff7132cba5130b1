// The encoding of small values gives the text, the values and the errors of 0.5.0. `KV_SEEDS=50` runs more seeds, from FIRST_SEED on.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { parse, stringify } from '../../released/kv-encoding/fixtures/tagged-json.mjs';
import { load } from '../support/compiled.mjs';
import { generator, randomBytes, randomNumber, randomText } from '../support/random.mjs';

const released = { parse, stringify };
const { encode, parse: parseCurrent } = await load('kv/tagged-json.js');
const current = { parse: parseCurrent, stringify: (value) => encode(value).doc };
const FIRST_SEED = Number(process.env.FIRST_SEED ?? 1);
const SEEDS = Number(process.env.KV_SEEDS ?? 1);

const NAMES = [
  '$',
  '$$',
  '$date',
  '$$date',
  '$5',
  '__proto__',
  'toJSON',
  '7',
  'a.b',
  '"',
  '\\',
  '\n',
  '\u007f',
  '\ud800',
  '\udc00😀',
];
const STORABLE = [true, false, null, undefined, NaN, -0, Infinity, -Infinity, 1e21, -5n, new Date(7), Buffer.of(1), '"$'];
const UNSUPPORTED = [/a/, Symbol(), () => {}, new Date(NaN), new (class Point {})(), Object('a'), new Float32Array(1)];
const TOO_LARGE = ['é'.repeat(4_000_001), new Uint8Array(4_000_001)];
const FRAGMENTS = [...'{}[],:"$', 'null', '1', '"$date":', '"$set":', '"$map":', '"$bytes":', '"$undefined":', '"$$":', '"a"'];

function randomValue(random, ancestors = []) {
  const { below, pick } = random;
  const text = () => (below(3) === 0 ? pick(NAMES) : randomText(random));
  if (below(150) === 0) return pick([...UNSUPPORTED, ...ancestors]);
  if (below(300) === 0) return pick(TOO_LARGE);
  if (ancestors.length > 3 || below(3) === 0) return pick([text, randomNumber, randomBytes, () => pick(STORABLE)])(random);
  const container = pick([[], new Array(1), new Set(), new Map(), {}, {}, Object.create(null)]);
  const child = () => randomValue(random, [...ancestors, container]);
  for (let left = below(5); left > 0; left--) {
    if (Array.isArray(container)) container.push(child());
    else if (container instanceof Set) container.add(child());
    else if (container instanceof Map) container.set(child(), child());
    else Object.defineProperty(container, text(), { value: child(), enumerable: below(9) > 0, configurable: true });
  }
  return container;
}

function outcome(convert, input) {
  try {
    return convert(input);
  } catch (error) {
    return new Error(
      String(error)
        .replace('400,000', '4,000,000')
        .replace(/(?<=000 bytes)\. Split it.*/, ''),
    );
  }
}

/** Unlike `deepEqual()`, it compares the order of properties. */
const shown = (value) => inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null });

function compare(method, input, label) {
  const expected = outcome(released[method], input);
  const [actual, wanted] = [outcome(current[method], input), expected].map((each) =>
    each?.stack ? each.message : shown(each),
  );
  assert.equal(actual, wanted, label);
  return expected;
}

test('random values, and damaged texts', () => {
  const errors = new Set();
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    const random = generator(seed);
    for (let round = 0; round < 1_000; round++) {
      const label = `seed ${seed}, round ${round}`;
      const json = compare('stringify', randomValue(random), label);
      if (json instanceof Error) {
        errors.add(/cycle|type|Date|exceeds/.exec(json.message)[0]);
        continue;
      }
      compare('parse', json, label);
      const at = Math.max(0, json.indexOf(random.pick(['"', '$', '[', ':']), random.below(json.length)));
      const parsed = compare('parse', json.slice(0, at) + random.pick(FRAGMENTS) + json.slice(at + random.below(3)), label);
      if (/the tag/.test(parsed?.stack)) errors.add('tag');
    }
  }
  assert.deepEqual(errors, new Set(['cycle', 'type', 'Date', 'exceeds', 'tag']));
});

test('every UTF-16 code unit, the deepest nesting, and getters', () => {
  for (let code = 0; code <= 0xffff; code++) {
    const text = `a${String.fromCharCode(code)}`;
    assert.equal(current.stringify(text), JSON.stringify(text));
  }
  for (const wrap of [(value) => [value], (value) => ({ a: value }), (value) => new Map([[1, value]])])
    for (const length of [200, 201]) compare('stringify', Array.from({ length }).reduce(wrap, 1));
  const failing = Object.defineProperty({ a: Symbol() }, 'b', { enumerable: true, get: () => assert.fail('a getter') });
  compare('stringify', failing);
});

test('a getter runs once, and its result is the one that is checked', () => {
  const results = [1, NaN];
  const property = { enumerable: true, get: () => results.shift() };
  assert.equal(current.stringify([Object.defineProperty({}, 'a', property)]), '[{"a":1}]');
  assert.equal(current.stringify(Object.defineProperty([], 0, property)), '[{"$number":"NaN"}]');
});

test('properties that a library has added to all objects or arrays change nothing', () => {
  const value = { a: [new Date(7), new Map([[{}, new Set([1])]])], $b: {} };
  const expected = released.stringify(value);
  for (const [prototype, name] of [
    [Array.prototype, 'toJSON'],
    [Object.prototype, 'toJSON'],
    [Object.prototype, 'extra'],
  ]) {
    prototype[name] = () => 'replaced';
    const actual = outcome(current.stringify, value);
    delete prototype[name];
    assert.equal(actual, expected);
  }
});
