// The Health view.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { CreateTableCommand } from '@aws-sdk/client-dynamodb';
import { violationsIn } from './support/axe.mjs';
import { documentsOf, open, press, serve, shot } from './support/console.mjs';
import { simpleTable } from './support/items.mjs';
import { source } from './support/source.mjs';
import { troubledStatus } from './support/status.mjs';

const STATUS = '**/_snowglobe/status';
const card = (page, name) => page.getByRole('region', { name, exact: true });

test("it shows a server's status, and no stale verdict after a failed check", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-health-'));
  const from = await serve(t, '--data', directory);
  t.after(() => rm(directory, { recursive: true }));
  const page = await open('/health', { from, expected: /status of 503/ });
  await page.getByRole('heading', { name: 'Healthy' }).waitFor();
  assert.match(await card(page, 'Space left').innerText(), /B of [\d.]+ [MGT]B used/);
  await page.getByRole('row', { name: /00000000–ffffffff \(100 %/ }).waitFor();
  await page.getByText('This database has no archive.').waitFor();
  assert.match(await card(page, 'Lag').innerText(), /Stream handlers\s+Up to date/);
  await shot(page, 'health-one');

  await page.route(STATUS, (route) => route.fulfill({ status: 503, json: { message: '<b>down</b>' } }));
  await press(page, 'Refresh');
  await page.getByRole('alert').filter({ hasText: '<b>down</b>' }).waitFor();
  assert.equal(await page.getByText('Healthy').count(), 0);
  await page.close();
});

test('it shows an outage of the simulated cluster, and of the server, without a refresh', async (t) => {
  const from = await serve(t, '--memory');
  await documentsOf(from).send(new CreateTableCommand(simpleTable('Cart')));
  const control = async (method, ...given) => {
    const response = await fetch(`${from.endpoint}/_snowglobe/cluster/${method}`, {
      method: 'POST',
      body: JSON.stringify(given),
    });
    assert.equal(response.status, 200, await response.text());
  };
  const page = await open('/health', { from, expected: /ERR_|Failed to/ });
  t.after(() => page.close());
  const verdict = (hasText) => card(page, 'Verdict').filter({ hasText }).waitFor();
  await verdict(/^HealthyNo problems found/);
  await page.getByText('The database is in memory').waitFor();
  await control('loseZone', 'c');
  await verdict(/^Needs attention1 problem.*1 of 3 replicas down/);
  await control('loseZone', 'b');
  await verdict(/^Critical1 problem.*Cart has no (leader|quorum)/);
  await shot(page, 'health-outage');
  assert.equal(await page.getByText('Healthy').count(), 0);
  await control('restart');
  await verdict(/^HealthyNo problems found/);
  await from.stop();
  await page.getByRole('alert').filter({ hasText: 'The status could not be read' }).waitFor();
  assert.equal(await page.getByText('Healthy').count(), 0);
});

test('a partition has a quorum if two replicas are up and reach each other', async () => {
  const { hasQuorum } = await source('data/partitions.ts');
  const has = (roles, ...cuts) =>
    hasQuorum({ replicas: roles.map((role, id) => ({ id, role })) }, { cuts: cuts.map(([from, to]) => ({ from, to })) });
  assert.equal(has(['leader', 'log', 'down']), true);
  assert.equal(has(['leader', 'down', 'down']), false);
  assert.equal(has(['leader', 'follower', 'follower'], [0, 1], [2, 0]), true);
  assert.equal(has(['leader', 'follower', 'down'], [1, 0]), false);
});

test('among 300 shards, it shows the worst figures, and draws ranges, sizes and gaps to scale', async (t) => {
  const preparation = (page) => page.route(STATUS, (route) => route.fulfill({ json: troubledStatus(300) }));
  const page = await open('/health', { preparation });
  t.after(() => page.close());
  await page.getByText('3 problems in 5 of 300 shards.').waitFor();
  assert.match(await card(page, 'Verdict').innerText(), /^Critical.*Check the object's logs.*Delete data.*2 more reports/s);
  assert.match(await card(page, 'Space left').innerText(), /600.0 MB.*shop\/6$/s);
  assert.match(await card(page, 'Lag').innerText(), /uploads\s+800 ms\s+GSI updates\s+1.5 minutes/);
  assert.match(await card(page, 'Restorable window').innerText(), /4 days with 2 gaps.*6 hours.*1 second/s);
  const names = page.getByRole('rowheader');
  assert.deepEqual(
    await names.allInnerTexts(),
    [3, 6, 8, 9, 10, 5, 0, 1, 2, 4].map((n) => `shop/${n}`),
  );

  const assertDrawn = async (frame, part, expected) => {
    const [outer, inner] = [await page.locator(frame).boundingBox(), await page.locator(`${frame} ${part}`).boundingBox()];
    const shares = {
      x: (inner.x - outer.x) / outer.width,
      width: inner.width / outer.width,
      height: inner.height / outer.height,
    };
    for (const [name, share] of Object.entries(expected))
      assert.ok(Math.abs(shares[name] / share - 1) < 0.03, `${part} ${name}`);
  };
  await assertDrawn('.health-chart', '> :nth-child(152)', { x: 226 / 450, width: 2 / 450 });
  await assertDrawn('.health-chart', '> :first-child i', { height: 2 / 9.4 });
  await assertDrawn('.health-window', '> :first-child', { x: 1 / 2, width: 6 / 96 });
  await page.setViewportSize({ width: 1440, height: 1500 });
  await shot(page, 'health-many');

  assert.deepEqual(await violationsIn(page), []);
  assert.ok(await page.locator('main').evaluate((main) => main.scrollWidth === main.clientWidth), 'it fits a phone');
  await page.setViewportSize({ width: 390, height: 1700 });
  await shot(page, 'health-many-phone');
  await page.getByRole('radio', { name: 'Size' }).click();
  await press(page, 'Show all 300 shards');
  assert.deepEqual([await names.first().innerText(), await names.nth(299).innerText()], ['shop/6', 'shop/3']);
});
