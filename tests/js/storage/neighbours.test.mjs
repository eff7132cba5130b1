// The warning about a forgotten database name.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DirectoryStorage, Snowglobe } from 'snowglobe';
import { template } from '../followers/counters.mjs';
import { sharedDirectory } from '../followers/support.mjs';

function setUp(t, options) {
  const storage = { directory: sharedDirectory(t).directory, ...options };
  const { mock } = t.mock.method(console, 'warn', () => {});
  const use = async (name, more) => (await Snowglobe.open({ name, storage, template, ...more })).close();
  return { storage, use, warnings: () => mock.calls.map((call) => call.arguments[0]).join('\n') };
}

test('a new default database names the others, once', async (t) => {
  const { use, warnings } = setUp(t);
  await use('shop', { encryptionKey: new Uint8Array(32) });
  await use('tenants/Acme');
  await use(undefined, { template: undefined });
  for (const name of [undefined, 'tenants/Acme']) await use(name);
  assert.match(warnings(), /^snowglobe: creating the database "snowglobe" .* has "shop", "tenants\/Acme"\..*--name.*$/);
});

test('a new database names the default one', async (t) => {
  const { use, warnings } = setUp(t, { followers: true });
  for (const name of [undefined, 'shop', 'shop', undefined]) await use(name);
  assert.match(warnings(), /^snowglobe: creating the database "shop" .* has "snowglobe"\..*$/);
});

test('a deleted database, a shared adapter and regions cause no warning', async (t) => {
  const { storage, use, warnings } = setUp(t);
  await use();
  await Snowglobe.delete({ storage });
  await use('shop');
  await use(undefined, { storage: await DirectoryStorage.open(storage.directory) });
  await (await Snowglobe.openRegions(['eu-west-1', 'local-2'], { storage })).close();
  assert.equal(warnings(), '');
});
