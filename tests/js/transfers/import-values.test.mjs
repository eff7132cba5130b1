// ImportTable reads JSON and Ion as a sequence of values, wherever the lines and the chunks end. ROUND_TRIP_SEEDS sets the number
// of random Ion texts.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { IonReader } from '../../../target/js/base/formats/ion-items.js';
import { scaled } from '../../support/scale.mjs';
import { damage, randomIonRecord } from '../support/ion-text.mjs';
import { generator } from '../support/random.mjs';

const SEEDS = Number(process.env.ROUND_TRIP_SEEDS ?? scaled(100, 400));

/** Returns the counts, the first error and the items. */
async function imported(InputFormat, content) {
  const bucket = { get: async () => Buffer.from(content), put: async () => {}, list: async () => ['data'] };
  const db = await Snowglobe.open({ storage: 'memory', buckets: { source: bucket } });
  try {
    let { ImportTableDescription: job } = await db.importTable({
      ClientToken: 'token',
      S3BucketSource: { S3Bucket: 'source' },
      InputFormat,
      TableCreationParameters: {
        TableName: 'Items',
        BillingMode: 'PAY_PER_REQUEST',
        AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
        KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      },
    });
    while (job.ImportStatus === 'IN_PROGRESS') {
      await new Promise((resolve) => setTimeout(resolve, 1));
      job = (await db.describeImport({ ImportArn: job.ImportArn })).ImportTableDescription;
    }
    const { Items } = await db.scan({ TableName: 'Items' });
    return {
      counts: [job.ProcessedItemCount, job.ImportedItemCount, job.ErrorCount],
      error: job.FailureMessage?.replace(/^.* The first: data, /, ''),
      items: Items.sort((a, b) => a.id.S.localeCompare(b.id.S, 'en', { numeric: true })),
    };
  } finally {
    await db.close();
  }
}

describe('DynamoDB JSON', () => {
  const item = (id, indent) => JSON.stringify({ Item: { id: { S: id } } }, null, indent);

  test('values can share a line or span several', async () => {
    const { counts, error } = await imported(
      'DYNAMODB_JSON',
      `${item('a')}${item('}{')} ${item('c', 2)}\r\n{"Note":1,${item('d').slice(1)}`,
    );
    assert.deepEqual([counts, error], [[4, 4, 0], undefined]);
  });

  test('a value without Item ends its object', async () => {
    const { counts, error } = await imported('DYNAMODB_JSON', `${item('a')}\n{"Thing":{}}\n${item('b')}\n`);
    assert.deepEqual([counts, error], [[2, 1, 1], 'item 1: line 2: the value has no field Item']);
  });
});

describe('Ion', () => {
  const N = (text) => ({ N: text });
  const bytes = (text) => Uint8Array.from(Buffer.from(text, 'latin1'));
  const values = [
    ["'''one ''' /* c */ '''two\r\n'three'\\\n!''' // d\n", { S: "one two\n'three'!" }],
    [String.raw`"\a\0\x41\u00e9\U0001F600\ud83d\ude00\?\/'"`, { S: "\x07\0Aé😀😀?/'" }],
    ["[word, 'two words', '', $4, '$4']", { L: ['word', 'two words', '', 'name', '$4'].map((S) => ({ S })) }],
    ['[0x10, -0X1_f, 0b101, 1_000, -0, 0d999]', { L: ['16', '-31', '5', '1000', '0', '0'].map(N) }],
    ['[103., 6d2, 1.50D-1, 1.e3, 0.10000000000000001e0]', { L: ['103', '600', '0.15', '1000', '0.1'].map(N) }],
    ['12345678901234567890123456789012345678', N('12345678901234567890123456789012345678')],
    ['[null, null.struct, true, unit::false,]', { L: [{ NULL: true }, { NULL: true }, { BOOL: true }, { BOOL: false }] }],
    [
      String.raw`{ 'e' : 1e3 , t : null.string , u : '\u00e9\ud83d\ude00' , }`,
      { M: { e: N('1000'), t: { NULL: true }, u: { S: 'é😀' } } },
    ],
    [
      String.raw`{"a b":"x\n\"é",k:-2d2,z:0.,"null":""}`,
      { M: { 'a b': { S: 'x\n"é' }, k: N('-200'), z: N('0'), null: { S: '' } } },
    ],
    ['{{ //8\n= }}', { B: bytes('\xff\xff') }],
    [String.raw`{{ '''a\xff''' '''}}''' }}`, { B: bytes('a\xff}}') }],
    [`{ $4: a, "b c": {}, '''d''': [], }`, { M: { name: { S: 'a' }, 'b c': { M: {} }, d: { L: [] } } }],
    [`'$dynamodb_SS' :: ["a", b]`, { SS: ['a', 'b'] }],
    ['x::$dynamodb_NS::[0x1, 2.]', { NS: ['1', '2'] }],
    ['$dynamodb_BS::[{{YQ==}}]', { BS: [bytes('a')] }],
  ];
  const text = `// items\n$ion_1_0\n${values.map(([ion], at) => `{\n  Item: { id: "${at}", v: ${ion} }\n}`).join(' ')}
$ion_symbol_table::{ imports: [{ name: "shared", max_id: 2 }], symbols: ["Item", "v"] }
$ion_symbol_table::{ imports: $ion_symbol_table, symbols: ["appended"] }
[ { $12: { id: x, $13: $14 } }, /* last */ { Item: { id: y, v: null } }, ] $ion_1_0`;

  test('every form of a value is read', async () => {
    const { items, error } = await imported('ION', text);
    assert.equal(error, undefined);
    const plain = (value) => JSON.stringify(value, (_, field) => (field?.type === 'Buffer' ? { ...field.data } : field));
    assert.deepEqual(
      items.map(({ v }) => plain(v)),
      [...values.map(([, value]) => value), { S: 'appended' }, { NULL: true }].map(plain),
    );
  });

  test('a value that DynamoDB cannot store fails only its item', async () => {
    for (const [ion, what] of [
      ['2020-01-01T10:00:00.5+01:00', 'a timestamp'],
      ['2020-01-01T', 'a timestamp'],
      ['(a + "b)" (-1))', 'an S-expression'],
      ['[nan, +inf]', 'the float nan'],
      ['$0', 'a symbol without text'],
      ['{a: 1, a: 2}', 'the duplicate field "a"'],
      ['$dynamodb_NS::["1"]', 'a $dynamodb_NS set with another type'],
      ['"\\ud83d"', 'an unpaired surrogate'],
    ]) {
      const { counts, error } = await imported('ION', `{Item:{id:a}}\n{Item:{id:b,v:${ion}}}\n{Item:{id:c}}`);
      assert.deepEqual([counts, error], [[3, 2, 1], `item 1: line 2: DynamoDB cannot store ${what}`]);
    }
  });

  test('a version marker is no item, and any other symbol is an invalid one', async () => {
    assert.deepEqual((await imported('ION', ' $ion_1_0 ')).counts, [0, 0, 0]);
    const { counts, error } = await imported('ION', '{Item:{id:a}} x {Item:{id:c}}');
    assert.deepEqual([counts, error], [[3, 2, 1], 'item 1: line 1: expected a struct, such as {Item: {id: "a"}}']);
  });

  test("an item beyond DynamoDB's limits fails alone, as in JSON", async () => {
    for (const [ion, message] of [
      ['1'.repeat(39), /38 significant digits/],
      ['$dynamodb_NS::[1, 1.0]', /duplicates/],
      ['$dynamodb_SS::[]', /may not be empty/],
      ['['.repeat(50) + ']'.repeat(50), /Nesting Levels/],
    ]) {
      const { counts, error } = await imported('ION', `{Item:{id:a,v:${ion}}} {Item:{id:b}}`);
      assert.deepEqual(counts, [2, 1, 1]);
      assert.match(error, message);
    }
  });

  test('invalid text ends its object, with the line and the cause', async () => {
    for (const [ion, message] of [
      ['{Item:{id:b,\nv:007}}', 'line 3: invalid number 007'],
      ['{Item:{id:b v:1}}', 'line 2: expected a comma or }, found "v:1}}"'],
      ['{Item:{id:$10}}', 'line 2: the symbol $10 is not in the symbol table'],
      ["{Item:{id:'''b}}", 'line 2: a string is not closed. The file may be truncated'],
      ['{Thing:{}}', 'line 2: the value has no struct named Item'],
      ['{Item:{}, Other:1}', 'line 2: unexpected field Other beside Item'],
      ['{Item:{a:"b}}', 'line 2: a string is not closed in its line'],
      ['{Item:{a:{{?}}}}', 'line 2: expected }}, found "?}}}}"'],
      ['$ion_1_1', 'line 2: Ion 1.1 is not supported'],
      [`{a:${'['.repeat(10_000)}`, 'line 2: values are nested more than 100 levels deep'],
      [
        `{a:"${'x'.repeat(17 * 2 ** 20)}"}`,
        'line 2: the value that starts here exceeds the limit of 16,777,216 characters; an item can have at most 400 KB',
      ],
      [
        `$ion_symbol_table::{symbols:["${'x'.repeat(2 ** 20)}"]} {a:[${'$10,'.repeat(1_000)}]}`,
        'line 2: the value that starts here exceeds the limit of 16,777,216 characters; an item can have at most 400 KB',
      ],
    ]) {
      const { counts, error } = await imported('ION', `{Item:{id:a}}\n${ion}\n{Item:{id:c}}`);
      assert.deepEqual([counts, error], [[2, 1, 1], `item 1: ${message}`]);
    }
    assert.match((await imported('ION', Uint8Array.of(0xe0, 1, 0, 0xea, 0xd0))).error, /this is binary Ion/);
  });

  /** The entries of a text, and then the error that ends it. Any error but a FileError fails the test. */
  const read = (source, chunkLength = () => Infinity) => {
    const reader = new IonReader();
    const entries = [];
    const take = (found) => {
      for (const { line, item, error } of found) entries.push({ line, item, error: error?.message });
    };
    try {
      for (let at = 0, length; at < source.length; at += length) {
        length = chunkLength();
        take(reader.push(source.slice(at, at + length)));
      }
      take(reader.end());
    } catch (error) {
      assert.equal(error.name, 'FileError', `${error.stack}\n${source}`);
      entries.push({ error: error.message });
    }
    return entries;
  };

  test('random items are read in every spelling', () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const record = randomIonRecord(generator(seed), 'a');
      const found = read(record.text).map(({ item, error }) => error ?? item);
      assert.deepEqual(found, [{ Item: { M: record.item } }], `seed ${seed}: ${record.text}`);
    }
  });

  test('the result does not depend on the chunks, even for damaged text', () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const random = generator(seed);
      const records = ['a', 'b'].map((id) => randomIonRecord(random, id).text);
      for (const source of [text, random.pick([records.join(''), `[${records}]`.replaceAll('$ion_1_0 ', '')])]) {
        const damaged = damage(random, source);
        assert.deepEqual(
          read(damaged, () => 1 + random.below(30)),
          read(damaged),
          `seed ${seed}: ${damaged}`,
        );
      }
    }
  });
});
