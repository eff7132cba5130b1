// Batches of calls to a Durable Object. `node tests/released/object-batches.mjs` wrote object-batches.json for 0.4.0. It is never written again.

import { fileURLToPath } from 'node:url';
import { range, Shop, TableName } from '../js/cloudflare/spread-support.mjs';
import { record } from './object-messages.mjs';
import { writeJson } from './values.mjs';

const Item = { id: 1, text: 'batched' };

export const OUTCOMES = [undefined, undefined, 'ConditionalCheckFailedException', Item];

export function play(shop, doc = shop.doc) {
  const get = () => doc.get({ TableName, Key: { id: 1 } });
  const put = () => doc.put({ TableName, Item, ConditionExpression: 'attribute_not_exists(id)' });
  return shop.wait(
    Promise.all(
      [get, put, put, get].map((call) =>
        call().then(
          ({ Item }) => Item,
          ({ name }) => name,
        ),
      ),
    ),
  );
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [single, busy, spread] = [new Shop({ splitBytes: undefined }), new Shop({ splitBytes: undefined }), new Shop({})];
  const executed = await record(single, Item.text, () => play(single));
  const followsLarge = await record(busy, Item.text, () => {
    busy.doc.put({ TableName, Item: { id: 2, text: 'x'.repeat(300_000) } });
    return play(busy);
  });
  await spread.put(range(2, 24));
  await spread.settledShards();
  const moved = await record(spread, Item.text, () => play(spread, spread.connect().documentClient()));
  await writeJson('object-batches', { executed, followsLarge, moved });
}
