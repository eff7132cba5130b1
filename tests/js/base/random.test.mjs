// A seed determines its sequence, on every host.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';

const { splitmix32 } = await load('base/random.js');
const { ResponseMetadata } = await load('base/metadata.js');

for (const [seed, expected] of [
  [0, [1684164658, 3653269916, 2939563536]],
  [7, [3838393609, 4210744933, 801465066]],
  [2 ** 40 + 3, [3972831710, 4085413744, 3720236763]],
]) {
  test(`splitmix32 with the seed ${seed}`, () => {
    assert.deepEqual(Array.from(expected, splitmix32(seed)), expected);
  });
}

test('a request id depends only on the seed and the sequence number', () => {
  assert.equal(new ResponseMetadata(200, 7, 1).requestId, 'D1EA76BSCQLS13C5V3DAU23NH5FU9VH9HHHL8AQXQO65S4Q4N8TS');
  assert.equal(new ResponseMetadata(200, 0xfedc_ba98, 3).requestId, '2YPN7AF0XZ8WTVRNV2RGXQBGL0CZVLDWGK3OXC6UPA5IO1UTID4X');
});
