// The key by which the React hooks decide whether two queries are equal.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { NumberValue as SdkNumberValue } from '@aws-sdk/lib-dynamodb';
import { DocumentSet, NumberValue } from 'snowglobe';
import { keyOf } from '../../../target/js/integrations/react/query-key.js';

class Point {
  constructor(x) {
    this.x = x;
  }
}

const buffer = (...bytes) => Uint8Array.from(bytes).buffer;
const foreign = (source) => (n) => runInNewContext(source, { n });

/** Each function creates different values from 0 and 1. They are grouped by the type that the encoder gives them. */
const VALUES = {
  S: [String, (n) => Object(String(n))],
  N: [Number, BigInt, Object, NumberValue.from, SdkNumberValue.from],
  BOOL: [Boolean, (n) => Object(Boolean(n))],
  B: [
    buffer,
    (n) => Buffer.from([n]),
    (n) => Float64Array.of(n),
    (n) => new DataView(buffer(0, 1), n, 1),
    foreign('Uint8Array.of(n).buffer'),
    (n) => new Blob(['a'.repeat(n)]),
  ],
  SS: [(n) => new Set([String(n)]), (n) => new DocumentSet([String(n)])],
  NS: [(n) => new Set([n]), (n) => new Set([NumberValue.from(n)]), (n) => new DocumentSet([n]), foreign('new Set([n])')],
  BS: [(n) => new Set([buffer(n)]), (n) => new DocumentSet([buffer(n)])],
  L: [(n) => [n], (n) => [buffer(n)], foreign('[n]')],
  M: [
    (n) => ({ value: String(n) }),
    (n) => ({ 0: String(n) }),
    (n) => ({ ...new DocumentSet([n]) }),
    (n) => ({ constructor: { name: 'Set' }, n }),
    (n) => ({ __proto__: null, n }),
    (n) => Object.create({ n }),
    (n) => new Point(n),
    (n) => new Map([['a', n]]),
    (n) => new Map([[n, 'a']]),
    foreign('new Map([["a", n]])'),
  ],
};

test('different values have different keys, and a copy has the same key', () => {
  const owners = new Map();
  for (const [type, factories] of Object.entries(VALUES)) {
    for (const [index, create] of factories.entries()) {
      for (const n of [0, 1]) {
        const [key, copy] = [create(n), create(n)].map((id) => keyOf({ Key: { id } }));
        assert.equal(copy, key);
        if (!owners.has(key)) owners.set(key, [type, n]);
        assert.deepEqual(owners.get(key), [type, n], `${type}[${index}] collides at ${key}`);
      }
    }
  }
});

test('empty and invalid values have their own keys', () => {
  const keys = [null, 'null', Number.NaN, '', [], {}, new Set(), buffer(), new Date()].map(keyOf);
  assert.deepEqual([...new Set(keys)], keys);
});

test('a key ignores what the database ignores', () => {
  for (const [one, other] of [
    [
      { a: 1, b: 2 },
      { b: 2, a: 1, c: undefined, d() {} },
    ],
    [{ a: 1, b: 2 }, new Map().set('b', 2).set('a', 1)],
    [new Set('ab'), new Set('ba')],
    [buffer(1), Uint8Array.of(0, 1).subarray(1)],
    [new File(['a'], 'a', { lastModified: 1 }), new File(['a'], 'b', { lastModified: 2 })],
  ])
    assert.equal(keyOf(one), keyOf(other));
});
