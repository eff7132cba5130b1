// What another capacity would have done, against both kinds of region.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { CreateTableCommand, DescribeTableCommand } from '@aws-sdk/client-dynamodb';
import { Snowglobe } from 'snowglobe';
import { documents, open, press, serve, shot } from './support/console.mjs';
import { holdEffects } from './support/late.mjs';

const table = {
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};
const mode = (page, name) => page.getByRole('radio', { name });
/** The mode in which the table is. */
const now = (page, name) => page.locator('.way').filter({ hasText: name }).getByText('current').waitFor();
const described = async (name) => (await documents.send(new DescribeTableCommand({ TableName: name }))).Table;

test('a table without traffic says what to do, and a single request gives no monthly price', async () => {
  const TableName = 'Counter';
  await documents.send(new CreateTableCommand({ ...table, TableName }));
  const page = await open(`/table/${TableName}/capacity`);
  await page.getByRole('heading', { name: `${TableName} has no recorded traffic in the last 3 h` }).waitFor();
  await page.getByRole('link', { name: 'Connect an application' }).waitFor();
  await documents.put({ TableName, Item: { id: 'a' } });
  await page.getByRole('heading', { name: 'Simulation of the last' }).waitFor();
  await page.getByText('A monthly estimate needs traffic in at least 10 of these minutes, and there was some in 1.').waitFor();
  assert.doesNotMatch(await page.locator('.capacity').innerText(), /\$/);
  await page.close();
});

test('settings are tried by keys, stand in the address, are used, and are taken back', async () => {
  const page = await open('/table/Movie/capacity');
  await now(page, 'On-demand');
  await mode(page, 'On-demand').focus();
  await page.keyboard.press('ArrowRight');
  await page.waitForURL(/mode=provisioned/);
  const writes = page.getByRole('slider', { name: 'Provisioned write capacity' });
  await writes.focus();
  await page.keyboard.press('Home');
  await page.waitForURL(/write=1-/);
  // The films came all at once.
  await page.getByText(/% of the requests would have been throttled/).waitFor();
  await page.keyboard.press('ArrowRight');
  await page.waitForURL(/write=2-/);
  await shot(page, 'capacity');

  await press(page, 'Apply settings');
  await now(page, 'Provisioned');
  const { ProvisionedThroughput, GlobalSecondaryIndexes } = await described('Movie');
  assert.equal(ProvisionedThroughput.WriteCapacityUnits, 2);
  assert.ok(GlobalSecondaryIndexes.every((index) => index.ProvisionedThroughput.WriteCapacityUnits >= 1));
  await page.keyboard.press('Control+z');
  await now(page, 'On-demand');
  assert.equal((await described('Movie')).BillingMode ?? 'PAY_PER_REQUEST', 'PAY_PER_REQUEST');
  await page.close();
});

test('capacity that is to move by itself does, until that is taken back', async () => {
  const TableName = 'Tally';
  const ProvisionedThroughput = { ReadCapacityUnits: 3, WriteCapacityUnits: 3 };
  await documents.send(new CreateTableCommand({ ...table, TableName, BillingMode: 'PROVISIONED', ProvisionedThroughput }));
  await documents.put({ TableName, Item: { id: 'a' } });
  const page = await open(`/table/${TableName}/capacity?mode=autoscaled&write=3-7-9-50`);
  await now(page, 'Provisioned');
  await press(page, 'Apply settings');
  await now(page, 'Auto scaling');
  assert.equal((await described(TableName)).ProvisionedThroughput.WriteCapacityUnits, 7);
  await page.keyboard.press('Control+z');
  await now(page, 'Provisioned');
  assert.equal((await described(TableName)).ProvisionedThroughput.WriteCapacityUnits, 3);
  await page.close();
});

test('the default maximum of auto scaling is not below the capacity, also without reads', async () => {
  const TableName = 'Written';
  const ProvisionedThroughput = { ReadCapacityUnits: 25, WriteCapacityUnits: 5 };
  await documents.send(new CreateTableCommand({ ...table, TableName, BillingMode: 'PROVISIONED', ProvisionedThroughput }));
  await documents.put({ TableName, Item: { id: 'a' } });
  const page = await open(`/table/${TableName}/capacity?mode=autoscaled`);
  const maximum = (access) => page.getByRole('slider', { name: `Maximum ${access} capacity` }).inputValue();
  assert.deepEqual([await maximum('read'), await maximum('write')], ['25', '10']);
  await page.close();
});

test('after a restart, a policy is shown without traffic, and can be ended', async (t) => {
  const TableName = 'Scaled';
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-capacity-'));
  const db = await Snowglobe.open({ storage: { directory } });
  const ProvisionedThroughput = { ReadCapacityUnits: 3, WriteCapacityUnits: 8 };
  await db.createTable({ ...table, TableName, BillingMode: 'PROVISIONED', ProvisionedThroughput });
  await db.autoscale({ TableName, write: { min: 8, max: 90, target: 50 } });
  await db.close();
  const from = await serve(t, '--data', directory);
  t.after(() => rm(directory, { recursive: true }));
  const page = await open(`/table/${TableName}/capacity`, { from });
  const policy = page.getByText('Writes of Scaled: 8 to 90 WCU, now 8, target 50 %');
  await policy.waitFor();
  await page.getByText('Capacity is not enforced').waitFor();
  await shot(page, 'capacity-policy');
  await press(page, 'Turn off auto scaling');
  await policy.waitFor({ state: 'detached' });
  await page.getByRole('button', { name: /^Undo/ }).click();
  await policy.waitFor();
  await page.getByRole('link', { name: 'Edit capacity' }).click();
  await page.locator('form').getByText('Capacity is not enforced').waitFor();
  await shot(page, 'settings-unenforced');
  await page.getByRole('link', { name: 'Create table' }).click();
  await page.locator('.billing').getByRole('radio', { name: 'Provisioned' }).click();
  await page.locator('.billing').getByText('Capacity is not enforced').waitFor();
  await shot(page, 'create-unenforced');
  await page.close();
});

test('a region in the browser plays its load again as well', async () => {
  const page = await open('/region?story=stale', { kind: 'browser' });
  await page.getByRole('button', { name: 'Generate load' }).click();
  await page.getByRole('slider', { name: 'Writes per second' }).waitFor();
  await page.evaluate(() => {
    location.hash = '/table/Snowfall/capacity?mode=provisioned';
  });
  await page.getByRole('slider', { name: 'Provisioned write capacity' }).waitFor();
  await press(page, 'Apply settings');
  await now(page, 'Provisioned');
  await page.close();
});

test('what is set while the address follows the setting before it stays set', async () => {
  let release;
  const page = await open('/table/Movie/capacity?mode=provisioned', {
    preparation: async (one) => {
      release = await holdEffects(one);
    },
  });
  await release();
  const writes = page.getByRole('slider', { name: 'Provisioned write capacity' });
  await writes.evaluate(async (slider) => {
    const set = (value) => {
      slider.value = value;
      slider.dispatchEvent(new InputEvent('input', { bubbles: true }));
    };
    set('3');
    for (let frame = 0; frame < 3; frame += 1) await new Promise((drawn) => requestAnimationFrame(drawn));
    window.holdEffects();
    set('4');
  });
  await page.waitForURL(/write=[34]-/);
  await release();
  await page.waitForURL(/write=4-/);
  await page.close();
});
