// docs/reference/rehearsals.md: its plan leads to what the page concludes from it.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { rehearse } from 'snowglobe/testing';

const page = await readFile(new URL('../../../docs/reference/rehearsals.md', import.meta.url), 'utf8');

/** The plan that the page has in a file of this name. */
const planOf = (file) => JSON.parse(page.split(`\`\`\`json ${file}\n`)[1].split('```')[0]);

test('the plan of the guide shows what the page says', async () => {
  const { designs } = await rehearse(planOf('visits.json'), { requests: 1_000 });
  const said = designs.map(({ name, refused, keys, bill }) => {
    const throttled = refused.findIndex((count) => count > 0);
    return [name, throttled, keys[0].key, keys[0].isHot, Math.round(bill.month / 10)];
  });
  assert.deepEqual(said, [
    ['one key a day', 16, '2030-01-01', true, 103],
    ['four keys a day', -1, said[1][2], false, 116],
    ['four, provisioned', -1, said[2][2], false, 78],
  ]);
});

test('designs can be on-demand, provisioned or auto scaled', async () => {
  const [table] = planOf('visits.json').tables;
  const { designs } = await rehearse({
    tables: [{ ...table, BillingMode: 'PROVISIONED', ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 25 } }],
    load: [{ request: 'put', table: 'Visits', rate: 1 }],
    hours: 1,
    designs: {
      'on demand': { tables: [{ TableName: 'Visits', BillingMode: 'PAY_PER_REQUEST' }] },
      provisioned: {},
      autoscaled: { autoscale: [{ TableName: 'Visits', write: { min: 1, max: 40 } }] },
    },
  });
  const writes = designs.map(({ places }) => places[0].provisioned?.writes[0]);
  assert.deepEqual(writes.slice(0, 2), [undefined, 25]);
  assert.ok(writes[2] < 25);
});
