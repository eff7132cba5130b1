// Checks a storage of somebody's own. It needs no test runner: a test is a function that throws.

import { joined } from '../../base/bytes.js';
import { splitmix32 } from '../../base/random.js';
import type { StorageAdapter } from '../../database/storage/adapter.js';
import { getValue, rangeReader } from '../../database/storage/values.js';

/** A conformance test for a storage adapter. `run` rejects with a description of the violation. */
export interface StorageTest {
  /** The title to give your test runner. */
  readonly name: string;
  /** Runs the test. */
  run(): Promise<void>;
}

type Open = () => StorageAdapter | Promise<StorageAdapter>;

/** The storage under test. All keys begin with `prefix`. */
interface Subject {
  readonly storage: StorageAdapter;
  readonly prefix: string;
  /** Closes the storage, and opens it again. */
  reopen(): Promise<void>;
}

/** Whoever has a storage for other things, too, finds these keys only. */
const PREFIX = 'snowglobe-storage-test/';
/** Values of a storage that names no limit are no longer than this. */
const VALUE_BYTES_MAX = 8 * 1024 * 1024;
/** The database does no more in one batch. */
const BATCH_MAX = 40;
const LISTED = 5_000;
const AT_ONCE = 50;

/**
 * Adapter conformance tests, for any test runner: `for (const { name, run } of storageTests(() => open())) test(name, run)`.
 *
 * Run them sequentially. Each calls `open`, which must open the same storage every time. The tests delete what they write.
 */
export function storageTests(open: Open): StorageTest[] {
  return Object.entries(TESTS).map(([name, check]) => ({ name, run: () => runOn(open, check) }));
}

async function runOn(open: Open, check: (subject: Subject) => Promise<void>): Promise<void> {
  let storage = await open();
  const subject: Subject = {
    get storage() {
      return storage;
    },
    prefix: PREFIX,
    async reopen() {
      await storage.close?.();
      storage = await open();
    },
  };
  try {
    // A test that has failed may have left something.
    await clear(storage);
    await check(subject);
    await clear(storage);
  } finally {
    await storage.close?.();
  }
}

async function clear(storage: StorageAdapter): Promise<void> {
  const keys = await storage.list(PREFIX);
  for (let at = 0; at < keys.length; at += BATCH_MAX) {
    await storage.batch(keys.slice(at, at + BATCH_MAX).map((key) => ({ key })));
  }
}

const TESTS: Record<string, (subject: Subject) => Promise<void>> = {
  async 'a key that is missing has no value, and can be deleted'({ storage, prefix }) {
    const key = `${prefix}missing`;
    await storage.delete(key);
    await storage.batch([{ key }]);
    await expectValue(storage, key, undefined);
    await expectKeys(storage, prefix, []);
  },

  async 'put replaces the whole value'({ storage, prefix }) {
    const key = `${prefix}value`;
    for (const length of [10_000, 1, 100]) {
      const value = bytes(length, length);
      await storage.put(key, value);
      await expectValue(storage, key, value);
    }
    await storage.delete(key);
    await expectValue(storage, key, undefined);
  },

  async 'a stored value stays as it is when the caller changes the bytes'({ storage, prefix }) {
    const [one, two] = [`${prefix}put`, `${prefix}batch`];
    const value = bytes(100);
    await storage.put(one, value);
    await storage.batch([{ key: two, value }]);
    value.fill(0);
    await expectValue(storage, one, bytes(100));
    await expectValue(storage, two, bytes(100));
  },

  async 'of a part of a buffer, only the part is stored'({ storage, prefix }) {
    const [one, two] = [`${prefix}put`, `${prefix}batch`];
    const buffer = bytes(1024 * 1024);
    const part = buffer.subarray(1_000, 1_100);
    await storage.put(one, part);
    await storage.batch([{ key: two, value: part }]);
    for (const key of [one, two]) {
      await expectValue(storage, key, part);
      const found = await getValue(storage, key);
      expect(
        found!.buffer.byteLength < buffer.length,
        `${key} was stored with the whole underlying buffer instead of only its view`,
      );
    }
  },

  async 'keys may have slashes, capitals, dots, spaces, other scripts, and long names'({ storage, prefix }) {
    const names = [
      'Shop',
      'shop',
      'SHOP',
      '.',
      '..',
      'a.b',
      '.1',
      ' ',
      'a b',
      '%2F',
      'a%2Fb',
      'é',
      '日本',
      '🌨',
      'x'.repeat(200),
    ];
    const keys = names.flatMap((name) => [`${prefix}${name}/1`, `${prefix}deep/${name}`]);
    for (const key of keys) await storage.put(key, text(key));
    for (const key of keys) await expectValue(storage, key, text(key));
    // Storages may put characters of other scripts in an order of their own.
    expectSame((await storage.list(prefix)).sort(), [...keys].sort(), `list('${prefix}')`);
    await expectKeys(storage, `${prefix}Shop/`, [`${prefix}Shop/1`]);
    const [first, ...others] = keys;
    await storage.delete(first!);
    await expectValue(storage, first!, undefined);
    for (const key of others) await expectValue(storage, key, text(key));
  },

  async 'list returns all keys of a prefix in order, also thousands'({ storage, prefix }) {
    // 1,777 has no divisor in common with 5,000: each number comes once, in another order.
    const numbers = Array.from({ length: LISTED }, (_, at) => (at * 1_777) % LISTED);
    const key = (number: number) => `${prefix}many/${String(number).padStart(5, '0')}`;
    for (let at = 0; at < LISTED; at += BATCH_MAX) {
      await storage.batch(numbers.slice(at, at + BATCH_MAX).map((number) => ({ key: key(number), value: bytes(1) })));
    }
    for (const near of ['man/1', 'many', 'many2/1', 'Many/1', 'n/1']) await storage.put(`${prefix}near/${near}`, bytes(1));
    const keys = numbers.map(key).sort();
    await expectKeys(storage, `${prefix}many/`, keys);
    await expectKeys(storage, `${prefix}many/012`, keys.slice(1_200, 1_300));
    await expectKeys(storage, `${prefix}near/many/`, []);
    await expectKeys(storage, `${prefix}near/many`, [`${prefix}near/many`, `${prefix}near/many2/1`]);
  },

  async 'the largest value can be stored'({ storage, prefix }) {
    const value = bytes(storage.maxValueBytes ?? VALUE_BYTES_MAX);
    await storage.put(`${prefix}large`, value);
    await expectValue(storage, `${prefix}large`, value);
  },

  async 'batch puts and deletes'({ storage, prefix }) {
    const key = (number: number) => `${prefix}${number}`;
    const numbers = Array.from({ length: BATCH_MAX }, (_, number) => number);
    await storage.batch(numbers.map((number) => ({ key: key(number), value: bytes(10, number) })));
    // Every other one is deleted, the rest are replaced.
    await storage.batch(numbers.map((number) => (number % 2 ? { key: key(number) } : { key: key(number), value: bytes(5) })));
    for (const number of numbers) await expectValue(storage, key(number), number % 2 ? undefined : bytes(5));
    await storage.batch([]);
  },

  async 'a batch that fails does nothing'({ storage, prefix }) {
    const [kept, added, refused] = [`${prefix}kept`, `${prefix}new`, `${prefix}refused`];
    await storage.put(kept, bytes(10));
    // Nothing can store a function. A storage that takes it all the same cannot be made to fail here.
    const value = (() => {}) as unknown as Uint8Array;
    const hasFailed = await storage.batch([{ key: added, value: bytes(10) }, { key: kept }, { key: refused, value }]).then(
      () => false,
      () => true,
    );
    if (!hasFailed) return;
    await expectValue(storage, kept, bytes(10));
    await expectKeys(storage, prefix, [kept]);
  },

  async 'many calls at once do not disturb each other'({ storage, prefix }) {
    const keys = Array.from({ length: AT_ONCE }, (_, at) => `${prefix}${at % 5}/${at}`);
    await Promise.all(keys.map((key, at) => storage.put(key, bytes(1_000, at))));
    await Promise.all(keys.map((key, at) => expectValue(storage, key, bytes(1_000, at))));
    await Promise.all(
      keys.map((key, at) => {
        if (at % 3 === 0) return storage.delete(key);
        return at % 3 === 1
          ? storage.put(key, bytes(10, at))
          : storage.batch([{ key }, { key: `${key}.2`, value: bytes(20, at) }]);
      }),
    );
    await Promise.all(
      keys.map(async (key, at) => {
        await expectValue(storage, key, at % 3 === 1 ? bytes(10, at) : undefined);
        await expectValue(storage, `${key}.2`, at % 3 === 2 ? bytes(20, at) : undefined);
      }),
    );
  },

  async 'what is stored is there when the storage is opened again'(subject) {
    const { prefix } = subject;
    const [put, batched, deleted] = [`${prefix}put`, `${prefix}batch`, `${prefix}deleted`];
    await subject.storage.put(put, bytes(10));
    await subject.storage.put(deleted, bytes(10));
    await subject.storage.batch([{ key: batched, value: bytes(20) }, { key: deleted }]);
    await subject.reopen();
    await expectValue(subject.storage, put, bytes(10));
    await expectValue(subject.storage, batched, bytes(20));
    await expectKeys(subject.storage, prefix, [batched, put]);
  },

  async 'append, if there is one, makes a value and adds to its end'(subject) {
    const { prefix } = subject;
    if (subject.storage.append === undefined) return;
    expect(subject.storage.isExclusive === true, 'append is used only if isExclusive is true');
    const keys = [`${prefix}one/1`, `${prefix}two/1`];
    const expected = keys.map((): Uint8Array => new Uint8Array(0));
    const add = async (at: number, added: Uint8Array) => {
      await subject.storage.append!(keys[at]!, added);
      expected[at] = joined([expected[at]!, added]);
    };
    const check = () => Promise.all(keys.map((key, at) => expectValue(subject.storage, key, expected[at])));
    for (let length = 1; length <= 20; length += 1) await add(0, bytes(length, length));
    await expectValue(subject.storage, keys[0]!, expected[0]);
    // Two databases in one storage take turns.
    for (let length = 1; length <= 20; length += 1) await add(length % 2, bytes(length, length));
    await Promise.all(keys.map((_, at) => add(at, bytes(30, at))));
    await check();
    await subject.reopen();
    await check();
    await add(0, bytes(40));
    await subject.storage.put(keys[1]!, bytes(3));
    expected[1] = bytes(3);
    await add(1, bytes(50));
    await check();
    await subject.storage.delete(keys[0]!);
    expected[0] = new Uint8Array(0);
    await add(0, bytes(60));
    await check();
  },

  async 'append, if there is one, adds up to the length that the storage names'({ storage, prefix }) {
    if (storage.append === undefined) return;
    const whole = bytes(storage.maxAppendedBytes ?? storage.maxValueBytes ?? VALUE_BYTES_MAX);
    const step = Math.ceil(whole.length / 10);
    for (let at = 0; at < whole.length; at += step) await storage.append(`${prefix}long`, whole.subarray(at, at + step));
    await expectValue(storage, `${prefix}long`, whole);
  },

  async 'create, if there is one, stores a key once, also among concurrent calls'({ storage, prefix }) {
    if (!(await isCreateAnOperation(storage, `${prefix}first`))) return;
    const key = `${prefix}contended`;
    const values = Array.from({ length: AT_ONCE }, (_, at) => bytes(100, at));
    const results = await Promise.all(values.map((value) => storage.create!(key, value)));
    const winners = values.filter((_, at) => results[at] !== false);
    expect(winners.length === 1, `${winners.length} concurrent calls of create('${key}') succeeded; expected 1`);
    await expectValue(storage, key, winners[0]);
    await expectKeys(storage, key, [key]);
    await storage.delete(key);
    expect((await storage.create!(key, bytes(10))) === true, `create('${key}') failed after the key was deleted`);
    await storage.put(key, bytes(20));
    expect((await storage.create!(key, bytes(30))) === false, `create('${key}') replaced the value of put()`);
    await expectValue(storage, key, bytes(20));
  },

  async 'getRange, if supported, returns part of a value'({ storage, prefix }) {
    if (storage.supportsGetRange === true) expect(typeof storage.getRange === 'function', 'supportsGetRange requires getRange');
    if (rangeReader(storage) === undefined) return;
    const key = `${prefix}value`;
    await expectRanges(storage, key, undefined);
    for (const length of [0, 1, Math.min(storage.maxValueBytes ?? VALUE_BYTES_MAX, 600_000)]) {
      const value = bytes(length, length);
      await storage.put(key, value);
      await expectRanges(storage, key, value);
    }
  },

  async 'getRange, if supported, sees every completed write'(subject) {
    if (rangeReader(subject.storage) === undefined) return;
    const key = `${subject.prefix}value`;
    const after = async (write: Promise<void>, expected: Uint8Array | undefined) => {
      // A read during the write must not leave the old value in a cache.
      await Promise.all([write, rangeReader(subject.storage)!(key, 0, 10)]);
      await expectRanges(subject.storage, key, expected);
    };
    await after(subject.storage.put(key, bytes(100, 1)), bytes(100, 1));
    await after(subject.storage.put(key, bytes(100, 2)), bytes(100, 2));
    await after(subject.storage.delete(key), undefined);
    await after(subject.storage.batch([{ key, value: bytes(50, 3) }]), bytes(50, 3));
    await after(subject.storage.batch([{ key, value: bytes(70, 4) }]), bytes(70, 4));
    await subject.reopen();
    await expectRanges(subject.storage, key, bytes(70, 4));
    await after(subject.storage.batch([{ key }]), undefined);
    if (subject.storage.append === undefined) return;
    await after(subject.storage.append(key, bytes(30, 5)), bytes(30, 5));
    await after(subject.storage.append(key, bytes(30, 6)), joined([bytes(30, 5), bytes(30, 6)]));
  },
};

/** An adapter may have an unrelated method of that name. */
async function isCreateAnOperation(storage: StorageAdapter, key: string): Promise<boolean> {
  if (typeof storage.create !== 'function' || storage.isExclusive === true) return false;
  const [result] = await Promise.allSettled([(async () => storage.create!(key, bytes(1)))()]);
  return result.status === 'fulfilled' && typeof result.value === 'boolean';
}

function expect(condition: boolean, sentence: string): void {
  if (!condition) throw new Error(sentence);
}

async function expectValue(storage: StorageAdapter, key: string, expected: Uint8Array | undefined): Promise<void> {
  expectBytes(await getValue(storage, key), expected, `get('${key}')`);
}

/** Reads ranges at the start, in the middle, across the end and beyond the end of a value. */
async function expectRanges(storage: StorageAdapter, key: string, value: Uint8Array | undefined): Promise<void> {
  const read = rangeReader(storage)!;
  const size = value?.length ?? 0;
  for (const offset of [0, size >> 1, Math.max(size - 1, 0), size, size + 10]) {
    for (const length of [0, 1, 8_192, size, size + 1]) {
      const call = `getRange('${key}', ${offset}, ${length})`;
      expectBytes(await read(key, offset, length), value?.subarray(offset, offset + length), call);
    }
  }
}

function expectBytes(found: Uint8Array | undefined, expected: Uint8Array | undefined, call: string): void {
  let isSame = found?.length === expected?.length;
  for (let at = 0; isSame && at < (found?.length ?? 0); at += 1) isSame = found![at] === expected![at];
  const say = (value: Uint8Array | undefined) => (value === undefined ? 'no value' : `${value.length} bytes`);
  const others = found?.length === expected?.length ? 'different bytes' : say(found);
  expect(isSame, `${call} returned ${others}; expected ${say(expected)}`);
}

async function expectKeys(storage: StorageAdapter, prefix: string, expected: readonly string[]): Promise<void> {
  expectSame(await storage.list(prefix), expected, `list('${prefix}')`);
}

function expectSame(found: readonly string[], expected: readonly string[], call: string): void {
  const [foundSet, expectedSet] = [new Set(found), new Set(expected)];
  const missing = expected.find((key) => !foundSet.has(key));
  expect(missing === undefined, `${call} is missing '${missing}'`);
  const strange = found.find((key) => !expectedSet.has(key));
  expect(strange === undefined, `${call} returned '${strange}', which is not stored or does not have the prefix`);
  expect(found.length === expected.length, `${call} returned a duplicate key`);
  expect(
    found.every((key, at) => key === expected[at]),
    `${call} is not in ascending order`,
  );
}

const text = (value: string): Uint8Array => new TextEncoder().encode(value);

/** Bytes that look like chance, the same for the same numbers. */
function bytes(length: number, seed = 0): Uint8Array {
  const random = splitmix32(seed);
  return new Uint8Array(length).map(() => random() >>> 24);
}
