// A seed gives the same sequence in every release. The expected values were recorded from the separate generators that these replace.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';

const { lcg32, splitmix32, xorshift32 } = await load('base/random.js');
const { ResponseMetadata } = await load('base/metadata.js');

for (const [generator, seed, expected] of [
  [splitmix32, 0, [1684164658, 3653269916, 2939563536]],
  [splitmix32, 7, [3838393609, 4210744933, 801465066]],
  [splitmix32, 2 ** 40 + 3, [3972831710, 4085413744, 3720236763]],
  [xorshift32, 0, [1361921809, 3224134966, 3722112275]],
  [xorshift32, 2 ** 40 + 3, [402414496, 227191140, 1281795031]],
  [lcg32, 5, [1023891373, 3533853992, 3984799335]],
]) {
  test(`${generator.name} with the seed ${seed}`, () => {
    assert.deepEqual(Array.from(expected, generator(seed)), expected);
  });
}

test('a request id depends only on the seed and the sequence number', () => {
  assert.equal(new ResponseMetadata(200, 7, 1).requestId, 'D1EA76BSCQLS13C5V3DAU23NH5FU9VH9HHHL8AQXQO65S4Q4N8TS');
  assert.equal(new ResponseMetadata(200, 0xfedc_ba98, 3).requestId, '2YPN7AF0XZ8WTVRNV2RGXQBGL0CZVLDWGK3OXC6UPA5IO1UTID4X');
});
