// Kinds of DynamoDB bug from public reports. Each entry of ./catalogue has a scenario and two implementations to run it with. `shake` must
// fail `buggy` with the entry's fault and name the line below its `BUG` comment, and must pass `fixed`.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { ShakeError, shake } from 'snowglobe/testing';
import { isFullScale, scaled } from '../../support/scale.mjs';
import { db, TableName, table } from './catalogue/app.mjs';

const FILES = ['stale-reads', 'races', 'retries', 'batches', 'pages', 'expiry', 'streams', 'transactions', 'regions'];

const entries = [];
for (const name of FILES) {
  const url = new URL(`./catalogue/${name}.mjs`, import.meta.url);
  const source = await readFile(url, 'utf8');
  for (const entry of (await import(url)).default) {
    const comment = source.indexOf('// BUG:', source.indexOf(entry.name));
    entries.push({ ...entry, place: `${name}.mjs:${source.slice(0, comment).split('\n').length + 1}` });
  }
}

async function globalTable(t) {
  const regions = await Snowglobe.openRegions(['eu-west-1', 'us-east-1'], { storage: 'memory', clock: 'virtual' });
  t.after(() => regions.close());
  const [home] = regions;
  await home.createTable(table);
  await home.updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: 'us-east-1' } }] });
  await regions.replicated();
  return regions;
}

/** Writes the entry's fixtures, and returns a function that shakes one of its implementations. */
async function prepare(t, entry, implementation) {
  for (const Item of entry.items ?? []) await db.documentClient().put({ TableName, Item });
  const options = { faults: 'extended', ...entry.options, ...(entry.isGlobal && { from: await globalTable(t) }) };
  return (more) => shake((copy) => entry.scenario(implementation.bind(entry), copy), { ...options, ...more });
}

async function failureOf(shaking) {
  const error = await shaking.then(
    () => assert.fail('The bug was not found.'),
    (failure) => failure,
  );
  if (!(error instanceof ShakeError)) throw error;
  return error;
}

const faultOf = (event) => event.fault ?? ('olderThan' in event ? 'staleRead' : 'late');

for (const entry of entries) {
  test(`found: ${entry.name}`, async (t) => {
    const run = await prepare(t, entry, entry.buggy);
    const { message, plan, seed } = await failureOf(run());
    const [cause] = message.split('\n');
    assert.ok(plan.map(faultOf).includes(entry.fault), message);
    assert.ok(cause.match(/[\w.-]+:\d+/g)?.includes(entry.place), `${entry.place} is not named in: ${message}`);
    assert.doesNotMatch(cause, /the first \w+ at \S+ fails in all attempts/, 'retries are no further calls');
    if (!isFullScale && entry !== entries.find(({ fault }) => fault === entry.fault)) return;
    const replayed = await failureOf(run({ plan, seed }));
    assert.equal(replayed.message.split('\n')[0], cause);
  });

  test(`passes when fixed: ${entry.name}`, async (t) => {
    const run = await prepare(t, entry, entry.fixed);
    assert.equal((await run({ seeds: scaled(10, undefined) })).untried, 0);
  });
}

test('the guide lists the catalogue', async () => {
  const guide = await readFile(new URL('../../../docs/internals/shaking.md', import.meta.url), 'utf8');
  const rows = [...guide.matchAll(/^\| \[(.+)\]\((https:\S+)\) \| `(\w+)`/gm)].map(([, ...cells]) => cells.join(' '));
  assert.deepEqual(rows.sort(), entries.map(({ name, report, fault }) => `${name} ${report} ${fault}`).sort());
});
