// Bursts of writes stay within the memory limit. Wasm memory never shrinks, so these tests need a process of their own.

import assert from 'node:assert/strict';
import { incompressibleString } from '../../support/incompressible.mjs';
import { host } from '../model/host.mjs';
import { generator } from '../support/random.mjs';
import { itemOf, keyOf, NEW_INDEX, putAll, range, TableName, testsOn } from './gated-database.mjs';

const memoryLimitBytes = 64 * 2 ** 20;
const test = await testsOn([itemOf(0)], {});
const sized = (n, length) => ({ ...keyOf(n), text: incompressibleString(length, n) });
const outcomeOf = (doc, Item) =>
  doc.put({ TableName, Item }).then(
    () => 'written',
    ({ name }) => name,
  );

for (const [name, obstruct] of [
  ['a stalled write', () => {}],
  ['a barrier', (db) => db.deleteTable({ TableName: 'Other' })],
]) {
  test(`writes that queue behind ${name} are rejected at once when memory runs out`, async (context) => {
    await context.reopen({ memoryLimitBytes });
    const { db, doc, storage } = context;
    const held = storage.holdRead();
    const earlier = [putAll(doc, [itemOf(0, 1)]), obstruct(db)];
    const release = await held;
    const outcomes = range(200, 1).map((n) => outcomeOf(doc, sized(n, 350_000)));
    assert.equal(await Promise.race([outcomes.at(-1), host.sleep(1_000)]), 'ServiceUnavailable');
    release();
    await Promise.all(earlier);
    const written = (await Promise.all(outcomes)).filter((outcome) => outcome === 'written');
    assert.equal((await db.describeTable({ TableName })).Table.ItemCount, 1 + written.length);
  });
}

test('writes resume by themselves after bursts have fragmented the memory', async (context) => {
  await context.reopen({ memoryLimitBytes });
  const { db, doc } = context;
  await db.updateTable(JSON.parse(JSON.stringify(NEW_INDEX).replace('KEYS_ONLY', 'ALL')));
  const { below } = generator(1);
  for (const [count, length] of range(2).flatMap(() => [
    [2_000, 900],
    [100, 350_000],
  ])) {
    for (const step of range(count / 25))
      await Promise.all(range(25, 25 * step).map((n) => outcomeOf(doc, sized(n, below(length)))));
    await host.sleep(2_000);
    assert.equal(await outcomeOf(doc, itemOf(0)), 'written');
  }
});
