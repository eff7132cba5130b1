// A directory on a simulated disk that has no free block, or no free inode.

import '../../support/tmpfs.mjs';
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { ENCRYPTION_KEY, OPTIONS, read } from '../../released/program.mjs';
import { Machine } from '../../support/fake-machine.mjs';
import { Volume } from '../../support/fake-volume.mjs';
import { openFilling } from '../../support/full-storage.mjs';
import { load } from '../support/compiled.mjs';

const { Snowglobe } = await load('entries/node.js');
const { Folder } = await load('hosts/directory/folder.js');
const { lockOf } = await load('database/storage/revocable-lock.js');

const [FULL, BUSY, TAKEN] = ['full', 'busy', 'taken'].map((reason) => ({ reason }));
const blocks = (count) => new Uint8Array(count * 4096).fill(count);

/** A closed directory with these keys. */
async function diskWith(keys, resource = 'Bytes') {
  const volume = new Volume();
  const machine = new Machine(volume, { name: 'a', wait() {} });
  const open = (process = machine.spawn()) => Folder.open('/data', true, process);
  const first = await open();
  for (const key of keys) await first.put(key, blocks(1));
  await first.close();
  const leave = (free) => Object.assign(volume, { [`quota${resource}`]: volume[`used${resource}`] + free });
  return { volume, machine, open, leave };
}

for (const resource of ['Bytes', 'Inodes']) {
  describe(`without free ${resource.toLowerCase()}`, () => {
    test('it opens, reads and deletes, and takes its lock in the space that this frees', async () => {
      const { volume, open, leave } = await diskWith([...'abcde'], resource);
      leave(0);
      const before = volume.copy('/data');
      await (await open()).close();
      const storage = await open();
      assert.deepEqual(await storage.get('a'), blocks(1));
      await assert.rejects(storage.put('f', blocks(1)), FULL);
      await assert.rejects(storage.append('a', blocks(1)), FULL);
      await assert.rejects(storage.batch([{ key: 'a' }, { key: 'f', value: blocks(1) }]), FULL);
      assert.deepEqual(volume.copy('/data'), before);
      await Promise.all([storage.batch([{ key: 'a' }, { key: 'b' }]), storage.delete('c'), storage.get('d')]);
      await storage.put('f', blocks(1));
      assert.deepEqual(await storage.list(''), [...'def']);
      await assert.rejects(open(), BUSY);
      await storage.close();
      assert.equal(volume.find('/data/LOCK'), undefined);
    });

    test('it opens after a crash, also if others take the space of the stale lock', async () => {
      for (const isReusable of [true, false]) {
        const { volume, machine, open, leave } = await diskWith([], resource);
        const [crashed, next] = [machine.spawn(), machine.spawn()];
        await (await open(crashed)).append('a', blocks(3));
        crashed.kill();
        leave(isReusable ? 0 : -volume[`used${resource}`]);
        const storage = await open(next);
        assert.deepEqual(await storage.get('a'), blocks(3));
        assert.equal(volume.find('/data/LOCK') !== undefined, isReusable);
        leave(1e6);
        await storage.append('b', blocks(1));
        await assert.rejects(open(), BUSY);
        await storage.close();
      }
    });

    test("the lock takes the place of a part of the reserve, but not of an application's values", async () => {
      const kept = ['app/reserve/00000000', 'db/manifest/0000000000100001', 'db/reserve/00000002'];
      const { open, leave } = await diskWith([...kept, 'db/reserve/00000000', 'db/reserve/00000001'], resource);
      leave(0);
      const storage = await open();
      assert.deepEqual(await storage.list(''), kept);
      await assert.rejects(open(), BUSY);
      await storage.close();
    });
  });
}

test('a process that had no room for the lock is fenced by any change of another', async () => {
  const changes = [(to) => to.put('c', blocks(1)), (to) => to.delete('a'), (to) => to.append('a', blocks(1))];
  for (const change of changes) {
    const { volume, open, leave } = await diskWith([...'ab']);
    leave(0);
    const [writer, deleter, reader] = [await open(), await open(), await open()];
    leave(1e6);
    const other = await open();
    await assert.rejects(writer.put('d', blocks(1)), BUSY);
    await change(other);
    await other.close();
    const expected = volume.copy('/data/entries');
    await assert.rejects(writer.put('d', blocks(1)), TAKEN);
    assert.equal(volume.find('/data/LOCK'), undefined);
    leave(0);
    await assert.rejects(deleter.delete('b'), TAKEN);
    // The owner of a database never appends to a predecessor's value.
    if (change !== changes[2]) await assert.rejects(lockOf(reader).confirmRead(), TAKEN);
    assert.deepEqual(volume.copy('/data/entries'), expected);
  }
});

test('a write that does not fit leaves nothing behind, and neither descriptors nor preallocation hold space', async () => {
  const { volume, open, leave } = await diskWith(['read']);
  const storage = await open();
  await storage.append('log', Uint8Array.of(1));
  const used = volume.usedBytes;
  const large = blocks(30);
  leave(large.length / 2);
  for (const write of [
    () => storage.put('new/key', large),
    () => storage.append('log', large),
    () => storage.append('new/key', large),
    () => storage.batch([blocks(1), large].map((value, at) => ({ key: `new/${at}`, value }))),
  ]) {
    while (volume.usedBytes === used) await storage.append('log', Uint8Array.of(1));
    await assert.rejects(write(), FULL);
    assert.equal(volume.usedBytes, used);
  }
  await storage.getRange('read', 0, 1);
  await storage.append('log', Uint8Array.of(1));
  leave(0);
  await storage.batch([{ key: 'read' }, { key: 'log' }]);
  await storage.put('key', blocks(2));
  await storage.close();
});

test('a batch without room for its journal deletes its last key first', async () => {
  const { machine, open, leave } = await diskWith(['segment', 'root']);
  const [crashed, next] = [machine.spawn(), machine.spawn()];
  const storage = await open(crashed);
  leave(0);
  crashed.onCall = (name, path) => name === 'rename' && path.endsWith('/segment') && crashed.kill();
  await assert.rejects(storage.batch([{ key: 'segment' }, { key: 'root' }]));
  assert.deepEqual(await (await open(next)).list(''), ['segment']);
});

test('a full database reopens, exports and deletes, and then accepts writes', async () => {
  const { open, leave } = await diskWith([]);
  const reopen = async () => openFilling(Snowglobe, { storage: await open() });
  leave(4_000_000);
  const first = await reopen();
  const count = await first.fill();
  assert.ok(count > 50, `${count} items`);
  leave(0);
  await first.close();
  leave(0);
  const second = await reopen();
  assert.deepEqual(await second.read(), [count, count]);
  await second.compact();
  await second.free(21);
  assert.deepEqual(await second.read(), [count - 20, count - 20]);
  await second.close();

  const storage = await open();
  leave(0);
  await Snowglobe.delete({ storage });
  assert.deepEqual(await storage.list(''), []);
});

test('a database of a release without a reserve opens and exports, and is writable once there is room', async () => {
  const fixture = (name) =>
    JSON.parse(readFileSync(new URL(`../../released/fixtures/format-10/${name}.json`, import.meta.url)));
  const { isEncrypted, tables } = fixture('expected');
  const { open, leave } = await diskWith([]);
  const storage = await open();
  for (const { key, value } of fixture('indexeddb')) await storage.put(key, Buffer.from(value, 'base64'));
  await storage.close();
  leave(0);
  const reopen = async () =>
    Snowglobe.open({ ...OPTIONS, ...(isEncrypted && { encryptionKey: ENCRYPTION_KEY }), storage: await open() });
  const reader = await reopen();
  const copy = await Snowglobe.restore(await reader.snapshot(), {
    ...OPTIONS,
    encryptionKey: ENCRYPTION_KEY,
    storage: 'memory',
  });
  for (const db of [reader, copy]) assert.deepEqual((await read(db).finally(() => db.close())).tables, tables);

  const db = await reopen();
  db.on('storage', () => {});
  const put = () => db.documentClient().put({ TableName: 'Readings', Item: { sensor: 7 } });
  await assert.rejects(put(), ({ cause }) => cause.reason === 'full');
  leave(1e7);
  await db.flush();
  await put();
  await db.close();
});
