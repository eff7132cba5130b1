// Generates the matrix in docs/reference/compatibility.md from the package's table of capabilities. The wording is here, so that no bundle has it.

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { CAPABILITIES } from '../../../target/js/base/capabilities.js';

const PAGE = new URL('../../../docs/reference/compatibility.md', import.meta.url);

const COLUMNS = {
  directory: 'Directory',
  followers: 'With followers',
  browser: 'IndexedDB',
  opfs: 'OPFS',
  object: 'Durable Object',
  spread: 'Spread',
  shared: 'Shared store',
  worker: 'Shared store in a Worker',
  core: 'Core',
};

const inStores = (note) => ({ shared: note, worker: note });
const inBrowsers = (note) => ({ browser: note, opfs: note });
const RESETS = {
  followers: 'reset on failover',
  ...inBrowsers('reset on failover'),
  object: 'reset on eviction',
  ...inStores('may be reset by other writers'),
};

/** The title of each row, and the notes on its cells. */
const ROWS = {
  backups: [
    '[Backups, PITR](../guide/backup.md#undo-changes-to-one-table)',
    { spread: 'unless it has an [`archive`](archive.md#with-an-archive)' },
  ],
  archive: ['[Archive in a bucket](../guide/backup.md)'],
  snapshots: ['[Snapshots](../guide/backup.md#backup-to-a-snapshot-file), forks'],
  salvage: ['[Salvage](../guide/troubleshooting.md#salvage)', { core: 'use the CLI' }],
  readOnly: ['[`readOnly`](adapters.md#read-only-databases)', { worker: 'in memory', core: 'except in browsers' }],
  keyChanges: ['[`changeKey()`](../guide/production.md#rotate-the-encryption-key)', { followers: 'with one handle' }],
  upgrades: ['[`version`, `upgrade`](../guide/schema.md#data-migration)'],
  relaxed: ["`durability: 'relaxed'`", inStores('ignored')],
  subscriptions: [
    '[Stream subscriptions](../guide/changes.md#streams)',
    {
      followers: 'in every handle unless named',
      ...inBrowsers('in every tab unless named'),
      object: 'or `onStream()`',
      spread: 'use `onStream()`',
      shared: 'in every instance unless named',
    },
  ],
  live: ['[Live](../guide/changes.md) GetItem and Query', { spread: 'with `acceptLive()`', shared: 'polled' }],
  liveScans: ['Live Scan', { shared: 'polled' }],
  partiql: ['PartiQL'],
  vectors: ['Vector indexes'],
  access: ['[Access keys, resource policies](access.md)'],
  transfers: [
    '[S3 export; import, in memory](formats.md#s3-import-and-export)',
    { spread: 'except full exports with `archive`', ...inStores('unless others write') },
  ],
  regions: [
    '[Global tables](emulation.md#global-tables), in memory',
    { ...inBrowsers('in one tab'), ...inStores('with one owner') },
  ],
  kinesis: ['Kinesis destinations', { worker: 'without handlers' }],
  metrics: ['[Metrics](metrics.md), Contributor Insights', RESETS],
  autoscaling: ['[Auto scaling](emulation.md#auto-scaling)'],
  cluster: ['Fault injection, [cluster simulation](emulation.md#cluster)', RESETS],
  tuning: ['The [options](api.md#options-of-snowglobeopen) `clock` and `cluster.thresholds`'],
};

function row([name, { missingIn }]) {
  const [title, notes = {}] = ROWS[name];
  const cell = (deployment) =>
    [missingIn.includes(deployment) ? '**no**' : 'yes', notes[deployment]].filter(Boolean).join(', ');
  return [title, ...Object.keys(COLUMNS).map(cell)];
}

test('the matrix in the manual is current; UPDATE_DOCS=1 rewrites it', async () => {
  assert.deepEqual(Object.keys(ROWS), Object.keys(CAPABILITIES));
  const header = ['Feature', ...Object.values(COLUMNS)];
  const rows = [header, header.map(() => '---'), ...Object.entries(CAPABILITIES).map(row)];
  const matrix = rows.map((cells) => `| ${cells.join(' | ')} |\n`).join('');
  const page = (await readFile(PAGE, 'utf8')).replaceAll('\r\n', '\n');
  const [written] = /^\| Feature .*\n(?:\|.*\n)*/m.exec(page);
  if (process.env.UPDATE_DOCS) await writeFile(PAGE, page.replace(written, matrix));
  else assert.equal(written, matrix);
});
