// A wrong database name never creates an empty database in a directory.
import assert from 'node:assert/strict';
import { readdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { DirectoryStorage, MemoryStorage, Snowglobe } from 'snowglobe';
import { openKv } from 'snowglobe/kv';
import { runCommand } from '../../support/command.mjs';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { add, read, template } from '../followers/counters.mjs';
import { sharedDirectory } from '../followers/support.mjs';

const wrongName = (name, others) => ({
  name: 'StorageError',
  reason: 'failed',
  message: new RegExp(`has no database named "${name}", but has ${others}\\. .*--name.*its own directory$`),
});

function setUp(t, options) {
  const shared = sharedDirectory(t);
  const { directory } = shared;
  const storage = { directory, ...options };
  /** Returns how often the database has been used. */
  const use = async (name, more) => {
    await using db = await Snowglobe.open({ name, storage, template, ...more });
    return await add(db);
  };
  const addBeside = async (name) => use(name, { storage: await DirectoryStorage.open(directory) });
  const files = () => readdirSync(join(directory, 'entries'), { recursive: true }).sort();
  return { ...shared, storage, use, addBeside, files };
}

for (const followers of [false, true]) {
  test(`followers: ${followers}: a forgotten or mistyped name fails, and stores nothing`, async (t) => {
    const { use, files } = setUp(t, { followers });
    await use('shop');
    const before = files();
    await assert.rejects(use(), wrongName('snowglobe', '"shop"'));
    await assert.rejects(use('shpo', { encryptionKey: new Uint8Array(32) }), wrongName('shpo', '"shop"'));
    await assert.rejects(use('Shop'), wrongName('Shop', '"shop"'));
    await assert.rejects(use('shop@eu-west-1'), wrongName('shop@eu-west-1', '"shop"'));
    assert.deepEqual(files(), before);
    assert.equal(await use('shop'), 2);
  });

  test(`followers: ${followers}: the error names the mistake while the application runs`, async (t) => {
    const { storage, open, use } = setUp(t, { followers });
    const db = await open({ storage });
    await assert.rejects(use('shpo'), wrongName('shpo', '"shop"'));
    assert.equal(await add(db), 1);
    if (followers) assert.equal(await use('shop'), 2);
    else await assert.rejects(use('shop'), { reason: 'busy' });
  });
}

test('readOnly, salvage, lazy(), openKv() and restoreIfEmpty list the names', async (t) => {
  const { parent, storage, use } = setUp(t);
  await use('shop', { encryptionKey: new Uint8Array(32) });
  const error = wrongName('snowglobe', '"shop"');
  await assert.rejects(Snowglobe.open({ storage, readOnly: true }), error);
  await assert.rejects(Snowglobe.salvage({ storage }, { name: 'copy' }), error);
  await assert.rejects(Snowglobe.salvage({ storage }, { inPlace: true }), error);
  await using lazy = Snowglobe.lazy({ storage });
  await assert.rejects(lazy.ready(), error);
  const kv = openKv({ storage });
  t.after(() => kv.close());
  await assert.rejects(kv.set('n', 1), error);
  const archive = { storage: { directory: join(parent, 'archive') }, restoreIfEmpty: true };
  for (const followers of [false, true])
    await assert.rejects(Snowglobe.open({ storage: { ...storage, followers }, archive }), error);
});

test('a DirectoryStorage adds databases, each of which then opens', async (t) => {
  const { use, addBeside } = setUp(t);
  const names = ['shop', 'shop/Eu', 'tenants/Acme'];
  for (const name of names) await addBeside(name);
  for (const name of names) assert.equal(await use(name), 2);
  await assert.rejects(use('tenants'), wrongName('tenants', '"shop", "shop/Eu", "tenants/Acme"'));
  for (let n = 0; n < 9; n += 1) await addBeside(`t${n}`);
  await assert.rejects(use('x'), wrongName('x', '"shop", .*, "t7" and 2 more'));
});

test('a database opens whose folder has the name that an early release gave it', async (t) => {
  const { directory, use, addBeside } = setUp(t);
  for (const name of ['other', 'Shop']) await addBeside(name);
  renameSync(join(directory, 'entries', '%53hop'), join(directory, 'entries', 'Shop'));
  assert.equal(await use('Shop'), 2);
});

test('restores and salvage add a database', async (t) => {
  const { parent, storage, use } = setUp(t);
  const archive = { storage: { directory: join(parent, 'archive') } };
  const db = await Snowglobe.open({ name: 'shop', storage, template, archive });
  await add(db);
  await db.flushArchive();
  const snapshot = await db.snapshot();
  await db.close();
  for (const followers of [false, true]) {
    for (const [kind, source] of Object.entries({ snapshot, archive: { archive, from: 'shop' } })) {
      const name = `${kind}-${followers}`;
      await (await Snowglobe.restore(source, { name, storage: { ...storage, followers } })).close();
      assert.equal(await use(name), 2);
    }
  }
  await Snowglobe.salvage({ name: 'shop', storage }, { name: 'salvaged' });
  assert.equal(await use('salvaged'), 2);
});

test('a database that was deleted, half deleted or never written leaves room for another', async (t) => {
  const { directory, storage, use } = setUp(t);
  await (await Snowglobe.open({ name: 'unused', storage, encryptionKey: new Uint8Array(32) })).close();
  await use();
  await Snowglobe.delete({ storage });
  assert.equal(await use(), 1);
  await Snowglobe.delete({ storage });
  assert.equal(await use('shop'), 1);
  await assert.rejects(use(), wrongName('snowglobe', '"shop"'));
  writeFileSync(join(directory, 'entries', 'shop', 'manifest', '001fffffffffffff'), 'SNOWGLOB\xff\xff\0\0', 'latin1');
  assert.equal(await use('next'), 1);
});

test('processes that start together create one database', async (t) => {
  const { open, peer } = setUp(t);
  const counts = await Promise.all([peer(), peer(), peer()].map(({ send }) => send('add')));
  assert.deepEqual([counts.sort(), await read(await open())], [[1, 2, 3], 3]);
});

test('regions join other databases, but not the one whose name they have', async (t) => {
  const { storage, use } = setUp(t);
  const names = ['us-east-1', 'eu-west-1'];
  await use('shop');
  await (await Snowglobe.openRegions(names, { storage })).close();
  await assert.rejects(Snowglobe.openRegions(names, { name: 'shop', storage }), {
    reason: 'failed',
    message: /"shop" .* has no regions.* restore its snapshot as "shop@us-east-1"/,
  });
  const db = await Snowglobe.open({ name: 'shop', storage });
  const snapshot = await db.snapshot().finally(() => db.close());
  await (await Snowglobe.restore(snapshot, { name: 'shop@eu-west-1', storage })).close();
  const regions = await Snowglobe.openRegions(names, { name: 'shop', storage });
  assert.equal(await read(regions.get('eu-west-1')), 1);
  await regions.close();
});

const ADAPTERS = {
  'a DirectoryStorage': (t) => DirectoryStorage.open(setUp(t).directory),
  'an adapter without a lock': () => new MemoryStorage(),
  'a shared store': () => new MemoryBucket(),
};
for (const [kind, adapterOf] of Object.entries(ADAPTERS)) {
  test(`regions do not hide a database in ${kind}`, async (t) => {
    const [storage, names] = [await adapterOf(t), ['us-east-1', 'eu-west-1']];
    const create = async (name) => {
      await using db = await Snowglobe.open({ name, storage, template });
      await add(db);
      return await db.snapshot();
    };
    const snapshot = await create('shop');
    await assert.rejects(Snowglobe.openRegions(names, { name: 'shop', storage }), {
      reason: 'failed',
      message: /"shop" .* has no regions.* restore its snapshot as "shop@us-east-1"/,
    });
    await (await Snowglobe.restore(snapshot, { name: 'shop@us-east-1', storage })).close();
    const regions = await Snowglobe.openRegions(names, { name: 'shop', storage });
    assert.equal(await read(regions.get('us-east-1')).finally(() => regions.close()), 1);

    await create('deleted');
    await Snowglobe.delete({ name: 'deleted', storage });
    for (const name of ['deleted', 'sho']) await (await Snowglobe.openRegions(names, { name, storage })).close();
  });
}

test('regions with a forgotten or mistyped name fail beside other regions', async (t) => {
  const { directory, storage, files } = setUp(t);
  const use = async (name, names = ['us-east-1', 'eu-west-1'], more = {}) => {
    const regions = await Snowglobe.openRegions(names, { name, storage, ...more });
    const db = regions.get(names[0]);
    if ((await db.listTables({})).TableNames.length === 0) await db.createFrom(template);
    return add(db).finally(() => regions.close());
  };
  await use('shop');
  await use('shop', ['eu-west-1']);
  const before = files();
  await assert.rejects(use(), wrongName('snowglobe', '"shop"'));
  await assert.rejects(use('shpo'), wrongName('shpo', '"shop"'));
  assert.deepEqual(files(), before);
  assert.equal(await use('shop', ['us-east-1', 'eu-west-1', 'us-west-2']), 2);

  await use('blog', undefined, { storage: await DirectoryStorage.open(directory) });
  assert.equal(await use('blog'), 2);
  await assert.rejects(use(), wrongName('snowglobe', '"blog", "shop"'));
});

test('the commands list the names, and ignore a deleted database', async (t) => {
  const { parent, directory, storage, use } = setUp(t);
  await use();
  await Snowglobe.delete({ storage });
  await use('shop');
  const file = join(parent, 'items.jsonl');
  writeFileSync(file, '{"id":"a"}\n');
  const run = (...args) => runCommand([...args, '--data', directory]);
  for (const args of [
    ['serve', '--port', '0'],
    ['import', file, '--table', 'Counters', '--name', 'shpo'],
    ['export', '--table', 'Counters', '--name', 'shpo'],
  ]) {
    const { code, stderr } = await run(...args);
    assert.match(stderr, /has no database named "(snowglobe|shpo)", but has "shop"/);
    assert.equal(code, 1);
  }
  assert.equal((await run('verify')).stdout, 'No problems found\n');
});
