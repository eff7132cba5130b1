// A host whose memory ends early while it is small: there, a database has little room to grow.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { fill, LARGE, openWithTable, TableName } from '../support/filling.mjs';

setFlagsFromString(`--wasm-max-mem-pages=${(48 * 2 ** 20) / 2 ** 16}`);
const { Snowglobe } = await import('snowglobe');

test('a full database answers, and can be emptied and filled again', async () => {
  const db = await openWithTable(Snowglobe);
  const doc = db.documentClient();
  const text = 'x'.repeat(300);
  const small = await fill(doc, text);
  assert.equal(small.error.name, 'ServiceUnavailable');
  assert.ok(small.count > 50_000, `${small.count} small items`);
  assert.equal((await doc.get({ TableName, Key: { id: 1 } })).Item.text, text);
  for (let id = 0; id < small.count; id += 1) await doc.delete({ TableName, Key: { id } });
  const large = await fill(doc, LARGE);
  assert.equal(large.error.name, 'ServiceUnavailable');
  assert.ok(large.count > 40, `${large.count} large items`);
  for (let id = 0; id < large.count; id += 1) assert.equal((await doc.get({ TableName, Key: { id } })).Item.text, LARGE);
  await doc.delete({ TableName, Key: { id: 0 } });
  await db.close();
});
