// Key files and times, as people write them.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';

const { parseKeyFile } = await load('tools/cli/keys.js');
const { parseTime } = await load('tools/cli/archive/time.js');

const KEY = Buffer.from(Array.from({ length: 32 }, (_, at) => 255 - at * 7));
const OTHER = Buffer.alloc(32, 1);
const [HEX, BASE64] = [KEY.toString('hex'), KEY.toString('base64')];
const parse = (content) => parseKeyFile(Buffer.from(content), 'keys.txt');

test('a key file may be binary, hexadecimal or base64, from any editor', () => {
  assert.deepEqual(parse(KEY), [KEY]);
  const utf16 = (text) => Buffer.from(text, 'utf16le');
  for (const key of [HEX, `0x${HEX.toUpperCase()}`, BASE64, KEY.toString('base64url')]) {
    const marked = `\ufeff${key}\r\n`;
    const commented = Buffer.from(`# März\n\n${key} # current`, 'latin1');
    for (const content of [key, `${key}\n`, `"${key}" \r\n`, marked, utf16(marked), utf16(marked).swap16(), commented])
      assert.deepEqual(parse(content), [KEY]);
    for (const separator of ['\n', '\r\n', '\r', ',', '\n\ufeff'])
      assert.deepEqual(parse(key + separator + OTHER.toString('hex')), [KEY, OTHER]);
  }
});

test('the message for an invalid key file has the cause, and no part of the key', () => {
  for (const [content, cause] of [
    ['\n', /contains no key/],
    [`${HEX}\n${HEX.slice(1)}\n`, /line 2: found 63 hexadecimal digits/],
    [HEX.slice(0, 43), /43 hexadecimal digits/],
    [BASE64.slice(2), /a word of 42 characters/],
    [Buffer.from(HEX, 'utf16le'), /is not text/],
    [`KEY=${HEX}`, /NAME=VALUE/],
    [`${HEX}%`, /invalid character at position 65/],
    [`-----BEGIN PRIVATE KEY-----\n${BASE64}`, /PEM/],
    [[...KEY, 10], /not text, and has 33 bytes/],
    [`${HEX}\n`.repeat(2_000), /too large/],
  ]) {
    assert.throws(() => parse(content), cause);
    assert.throws(
      () => parse(content),
      ({ message }) => ![HEX, BASE64].some((key) => message.includes(key.slice(4, 10))),
    );
  }
});

test('a time needs a zone, or is Unix time', () => {
  const time = Date.UTC(2026, 2, 1, 14, 30);
  for (const text of [
    '2026-03-01T14:30:00Z',
    '2026-03-01 14:30 UTC',
    '2026-03-01 20:00:00 +0530',
    '2026-03-01t06:30:00-08',
    `${time}`,
    `${time / 1000}`,
  ])
    assert.equal(parseTime(text), time, text);
  for (const text of ['2026-03-01T15:30:00,123999+01:00', `${time / 1000}.123`]) assert.equal(parseTime(text), time + 123);
  assert.equal(parseTime('latest'), undefined);
  assert.throws(() => parseTime('2026-03-01T14:30:00'), /ambiguous without a time zone/);
  for (const text of [
    '',
    '2026-03-01',
    '01/03/2026 14:30',
    '14:30Z',
    '20260301',
    '2026030114',
    '2026-03-01 14:30 CST',
    'yesterday',
  ])
    assert.throws(() => parseTime(text), /must be a date, time and zone/, text);
  for (const text of ['2026-02-30T00:00Z', '2026-13-01T00:00Z', '2026-03-01T25:00Z', '2026-03-01T00:00+25'])
    assert.throws(() => parseTime(text), /not a valid time/, text);
});
