// A folder whose disk fails once to flush. Nobody knows then how the file ends, so nothing may be added to it again.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { mkdtemp, open, readdir, rm, stat } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { movieTable } from '../../support/movies.mjs';
import { load } from '../support/compiled.mjs';

const { TableName } = movieTable;

const { Folder } = await load('hosts/directory/folder.js');
const { realHost } = await load('hosts/directory/folder-host.js');

/** The storage as it is on a system: on Linux, a write flushes, too. */
const storageOn = async (platform, directory) =>
  Folder.open(directory, true, { ...(await realHost()), writesThrough: platform === 'linux' });

/** What all open files have in common. */
async function fileMethods(directory) {
  const file = await open(directory, 'r');
  await file.close();
  return Object.getPrototypeOf(file);
}

const ioError = () => Object.assign(new Error('EIO: i/o error'), { code: 'EIO' });

/** Each makes the next call do its work and then report an error. */
const failOnce = {
  write() {
    const original = fs.write;
    fs.write = (...given) => {
      fs.write = original;
      syncBuiltinESMExports();
      const callback = given.pop();
      original(...given, () => callback(ioError()));
    };
    syncBuiltinESMExports();
  },
  async datasync(directory) {
    const methods = await fileMethods(directory);
    const original = methods.datasync;
    const failing = mock.method(methods, 'datasync', async function () {
      failing.mock.restore();
      await original.call(this);
      throw ioError();
    });
  },
};

for (const [platform, method] of Object.entries({ linux: 'write', darwin: 'datasync' })) {
  test(`a file is not added to after ${method}() has failed`, async (t) => {
    const log = mock.method(console, 'error', () => {});
    const directory = await mkdtemp(join(tmpdir(), 'snowglobe-flush-'));
    t.after(async () => {
      log.mock.restore();
      await rm(directory, { recursive: true, force: true });
    });
    const db = await Snowglobe.open({ name: 'shop', storage: await storageOn(platform, directory) });
    const doc = db.documentClient();
    const put = (year) => doc.put({ TableName, Item: { year, title: 'Rush' } });
    const journal = join(directory, 'entries', 'shop', 'journal');
    const sizes = async () => {
      const names = (await readdir(journal)).sort();
      return Promise.all(names.map(async (name) => (await stat(join(journal, name))).size));
    };
    await db.createTable(movieTable);
    await put(1);
    assert.equal((await sizes()).length, 1);

    await failOnce[method](directory);
    await assert.rejects(put(2), ({ cause }) => cause.reason === 'failed' && /EIO/.test(cause.message));
    const [failed] = await sizes();
    await db.flush();
    await put(3);
    const [first, ...others] = await sizes();
    assert.deepEqual([first, others.length], [failed, 1]);
    await db.close();

    const again = await Snowglobe.open({ name: 'shop', storage: { directory } });
    const { Items } = await again.documentClient().scan({ TableName });
    assert.deepEqual(Items.map(({ year }) => year).sort(), [1, 2, 3]);
    await again.close();
  });
}

test('an append continues after a short write', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-flush-'));
  const storage = await storageOn('linux', directory);
  const original = fs.write;
  t.after(async () => {
    fs.write = original;
    syncBuiltinESMExports();
    await storage.close();
    await rm(directory, { recursive: true, force: true });
  });
  fs.write = mock.fn((fd, bytes, at, length, ...rest) => original(fd, bytes, at, Math.min(length, 2), ...rest));
  syncBuiltinESMExports();
  await storage.append('a', Uint8Array.of(1, 2, 3, 4, 5));
  assert.equal(fs.write.mock.callCount(), 3);
  assert.deepEqual(await storage.get('a'), Uint8Array.of(1, 2, 3, 4, 5));
});
