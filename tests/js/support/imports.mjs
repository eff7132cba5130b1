// Imports of several sizes. Where the last merges fall depends on the size.

import assert from 'node:assert/strict';
import { ALL, attribute, key } from '../../support/definitions.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { ID_TABLE } from '../../support/storage.mjs';

export const { TableName } = ID_TABLE;
export const INDEXED = {
  ...ID_TABLE,
  AttributeDefinitions: [attribute('id', 'N'), attribute('group', 'N')],
  GlobalSecondaryIndexes: ['One', 'Two'].map((IndexName) => ({ IndexName, KeySchema: [key('group')], Projection: ALL })),
};
const TOGETHER = 50;
/** Below the minimum, the import would still be in the journal. */
const RATIO = { min: 0.8, max: 1.15 };

const importsOf = (title, template, counts) => counts.map((count) => ({ name: `${count} ${title}`, template, count }));

/** Takes the item counts at which a host's imports end with a merge, without and with indexes. The full scale has more. */
export const importsEndingAt = (plain, indexed) => [
  ...importsOf('items', ID_TABLE, scaled(plain, [200, 300, 400, 500, 700, 800, 1_000, 1_400, 1_700])),
  ...importsOf('items with two indexes', INDEXED, scaled(indexed, [200, 350, 500])),
];

/** Puts items of 12 KB. */
export async function importItems(doc, count) {
  const text = incompressibleString(12_000);
  for (let first = 0; first < count; first += TOGETHER) {
    const ids = Array.from({ length: TOGETHER }, (_, at) => first + at);
    await Promise.all(ids.map((id) => doc.put({ TableName, Item: { id, group: id % 7, text } })));
  }
}

const segmentBytes = (values) =>
  [...values].reduce((sum, [key, value]) => sum + (key.includes('segment') ? value.length : 0), 0);

/** Takes the stored values of a database, and those after its `compact()`. */
export function assertCompact(values, compacted, max = RATIO.max) {
  const ratio = segmentBytes(values) / segmentBytes(compacted);
  assert.ok(RATIO.min <= ratio && ratio <= max, `the segments take ${ratio} times their compacted size`);
}
