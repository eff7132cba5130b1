// The frozen directories and buckets of tests/released/archive-histories.mjs.

import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { HISTORIES, KEY, optionsIn, valuesOf, WRITTEN_AT } from '../../released/archive-histories.mjs';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { load } from '../support/compiled.mjs';
import { temporaryDirectory } from '../support/layouts.mjs';
import { Snowglobe } from './shipping-support.mjs';

const { DirectoryStorage } = await load('entries/node.js');
const { historiesOf } = await load('database/archive/histories.js');
const { listArchives } = await load('database/archive/histories.js');
const { openBucket } = await load('deployments/archive/bucket.js');
const { listRows } = await load('tools/cli/archive/list.js');

Date.now = () => WRITTEN_AT + 3_600_000 + Math.floor(performance.now());
console.warn = console.error = () => {};

async function unpack(t, files) {
  const root = await temporaryDirectory(t);
  for (const [path, bytes] of valuesOf(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), bytes);
  }
  const bucket = openBucket({ directory: join(root, 'bucket') });
  return { at: (folder) => optionsIn(root, folder), rows: async (keys) => listRows(bucket, await listArchives(bucket), keys) };
}

/** The ids of its items, and the codes of its problems. */
async function inspect(opening) {
  const db = await opening;
  const [{ Items }, { problems }] = [await db.documentClient().scan({ TableName: ID_TABLE.TableName }), await db.status()];
  assert.deepEqual((await db.listBackups({})).BackupSummaries, []);
  await db.close();
  return [...Items.map(({ id }) => id).sort(), ...problems.map(({ code }) => code)];
}

test('incarnations without origins are one lineage, for their database and for its restore', async (t) => {
  for (const isRestored of [false, true]) {
    const { at, rows } = await unpack(t, HISTORIES.legacy);
    assert.ok((await rows()).every(({ verdict }) => verdict === 'ok'));
    const opening = isRestored ? Snowglobe.restore({ archive: at('').archive }, at('new')) : Snowglobe.open(at('data'));
    assert.deepEqual(await inspect(opening), [2, 3]);
  }
});

test('their loss fails an opening, and is critical beside another database', async (t) => {
  const { at } = await unpack(t, HISTORIES.legacy);
  await assert.rejects(Snowglobe.open(at('new')), { reason: 'taken', message: /is missing in/ });
  const other = await Snowglobe.open({ ...at('new'), archive: undefined });
  await other.documentClient().put({ TableName: ID_TABLE.TableName, Item: { id: 9 } });
  await other.close();
  assert.deepEqual(await inspect(Snowglobe.open(at('new'))), [9, 'archiveConflict']);
});

test('origins, endings, names and a stored verdict keep their meaning', async (t) => {
  const { at, rows } = await unpack(t, HISTORIES.current);
  assert.deepEqual(
    (await rows()).map(({ origin, state, verdict }) => `${origin} ${state} ${verdict}`),
    ['new destroyed ok', 'new replaced critical', 'new replaced ok', 'forked replaced ok', 'restored live ok'],
  );
  assert.deepEqual([(await rows()).at(-1).name, (await rows([KEY])).at(-1).name], [null, 'acme']);
  assert.deepEqual(
    await inspect(Snowglobe.restore({ archive: at('').archive, from: 'acme' }, { storage: 'memory', encryptionKey: KEY })),
    [2, 3],
  );
  assert.deepEqual(await inspect(Snowglobe.open(at('data'))), [2, 3, 'archiveGap']);
});

test("a moved window, an interrupted start and a directory's home keep their meaning", async (t) => {
  const fixture = JSON.parse(await readFile(new URL('../../released/archive-states.json', import.meta.url)));
  const decoded = (values) => Object.entries(values).map(([key, value]) => [key, new Uint8Array(Buffer.from(value, 'base64'))]);
  const [bucket, storage] = [
    new MemoryBucket(decoded(fixture.bucket)),
    await DirectoryStorage.open(await temporaryDirectory(t)),
  ];
  for (const [key, value] of decoded(fixture.directory)) await storage.put(key, value);
  await Snowglobe.delete({ storage, archive: { storage: bucket } });
  const [{ archive, ending }, interrupted] = await historiesOf(openBucket(bucket), 'snowglobe');
  assert.deepEqual([ending, interrupted.origin.group, interrupted.isComplete], [undefined, Number.MAX_SAFE_INTEGER, false]);
  assert.equal(await archive.settledWindow(WRITTEN_AT + 30_000, 60_000), undefined);
  assert.equal((await archive.settledWindow(WRITTEN_AT + 90_000, 60_000)).cut.positions[0].log, 1);
});
