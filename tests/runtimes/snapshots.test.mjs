// Encrypted snapshots with the ciphers of real hosts.

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { assertSnapshot, keyOf } from '../js/support/snapshots.mjs';
import { inEachBrowser, serveSite } from '../support/browsers.mjs';
import { packedProject } from '../support/packed.mjs';
import { result } from '../support/result.mjs';
import { ID_TABLE } from '../support/storage.mjs';
import { bundleWorker } from '../support/workerd.mjs';

/** Runs on a host. Returns a snapshot of several chunks, which it has taken after a rotation, restored, and taken again. */
async function roundTrip(Snowglobe, db, template) {
  const { TableName } = template;
  const encryptionKey = new Uint8Array(32).fill(2);
  await db.documentClient().put({ TableName, Item: { id: 1, text: 'the secret of Ada' } });
  await db.documentClient().put({ TableName, Item: { id: 2, text: 'x'.repeat(200_000) } });
  await db.changeKey(encryptionKey);
  const copy = await Snowglobe.restore(db.snapshotStream(), { storage: 'memory', encryptionKey });
  await copy.documentClient().delete({ TableName, Key: { id: 2 } });
  const snapshots = [await db.snapshot(), await copy.snapshot()];
  await copy.close();
  return { head: snapshots[0][8], bytes: [...snapshots[1]] };
}

async function assertRoundTrip({ head, bytes }) {
  assert.equal(head, 13);
  await assertSnapshot(Uint8Array.from(bytes), keyOf(2));
}

const PRELUDE = `import { Snowglobe } from 'snowglobe';
  const template = ${JSON.stringify(ID_TABLE)};
  const encryptionKey = new Uint8Array(32).fill(1);
  ${roundTrip}`;

describe('an encrypted snapshot restores there and in Node', () => {
  let packed;
  before(async () => {
    packed = await packedProject();
  });
  after(() => packed.remove());

  const permissions = ['--allow-read=.', '--allow-write=.', '--allow-env', '--allow-sys'];
  for (const [name, args] of Object.entries({
    bun: ['run'],
    deno: ['run', '--no-prompt', '--node-modules-dir=manual', ...permissions],
  })) {
    test(name, async () => {
      await writeFile(
        join(packed.project, 'main.mjs'),
        `${PRELUDE}
        const db = await Snowglobe.open({ storage: { directory: './${name}' }, template, encryptionKey });
        console.log('RESULT ' + JSON.stringify(await roundTrip(Snowglobe, db, template)));
        await db.close();`,
      );
      const env = { ...process.env, NODE_OPTIONS: '', DENO_DIR: join(packed.project, '.deno'), DENO_NO_UPDATE_CHECK: '1' };
      const binary = fileURLToPath(new URL(`node_modules/.bin/${name}`, import.meta.url));
      await assertRoundTrip(await result(binary, [...args, 'main.mjs'], packed.project, env));
    });
  }

  test('a SnowglobeObject', async (t) => {
    const entry = join(packed.project, 'worker.mjs');
    await writeFile(
      entry,
      `import { SnowglobeObject } from 'snowglobe/cloudflare';
      ${PRELUDE}
      export class Shop extends SnowglobeObject {
        static template = template;
        options() { return { encryptionKey }; }
        backUp() { return roundTrip(Snowglobe, this.db, template); }
      }
      export default { fetch: async (_, { SHOP }) => Response.json(await SHOP.get(SHOP.idFromName('one')).backUp()) };`,
    );
    const { Miniflare } = await import('./miniflare.mjs');
    const miniflare = new Miniflare({
      modules: await bundleWorker(entry, packed.project),
      cf: false,
      compatibilityDate: '2025-09-01',
      durableObjects: { SHOP: { className: 'Shop', useSQLite: true } },
    });
    t.after(() => miniflare.dispose());
    await assertRoundTrip(await (await miniflare.dispatchFetch('http://worker/')).json());
  });
});

/** Runs in a page. The device's key is kept in IndexedDB, and the backup's is derived from a password. */
async function openTab(template) {
  const { Snowglobe } = await import('/dist/core/entries/browser.js');
  const [algorithm, usages] = [{ name: 'AES-GCM', length: 256 }, ['encrypt', 'decrypt']];
  const done = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
  const keys = await done(
    Object.assign(indexedDB.open('keys'), { onupgradeneeded: ({ target }) => target.result.createObjectStore('keys') }),
  );
  const store = () => keys.transaction('keys', 'readwrite').objectStore('keys');
  const deviceKey = (await done(store().get('key'))) ?? (await crypto.subtle.generateKey(algorithm, false, usages));
  await done(store().put(deviceKey, 'key'));
  const password = await crypto.subtle.importKey('raw', new TextEncoder().encode('open sesame'), 'PBKDF2', false, [
    'deriveKey',
  ]);
  const derivation = { name: 'PBKDF2', hash: 'SHA-256', salt: new Uint8Array(16), iterations: 1 };
  Object.assign(globalThis, {
    Snowglobe,
    deviceKey,
    backupKey: await crypto.subtle.deriveKey(derivation, password, algorithm, false, usages),
    db: await Snowglobe.open({ storage: 'indexeddb', encryptionKey: deviceKey, template }),
    texts: async (db) => (await db.documentClient().scan({ TableName: template.TableName })).Items.map(({ text }) => text),
  });
}

inEachBrowser('the snapshots of a page whose key is not extractable', (browser) => {
  browser.test('need another key, with which another origin restores them', async (t) => {
    const [site, otherSite] = [await serveSite(t), await serveSite(t)];
    const tabs = [];
    for (const { address } of [site, site, otherSite]) {
      tabs.push(await browser.open(address));
      await tabs.at(-1).evaluate(openTab, ID_TABLE);
    }
    const [leader, follower, elsewhere] = tabs;
    const secret = 'the secret of Ada';
    await leader.evaluate(
      async (TableName, text) => void (await db.documentClient().put({ TableName, Item: { id: 1, text } })),
      ID_TABLE.TableName,
      secret,
    );
    for (const [at, tab] of [leader, follower].entries()) {
      const { errors, plain, encrypted, forked } = await tab.evaluate(async () => {
        const fork = await db.fork();
        const attempts = [db.snapshot(), db.snapshotStream().getReader().read(), fork.snapshot()];
        return {
          errors: await Promise.all(attempts.map((attempt) => attempt.then(() => 'none', String))),
          plain: [...(await db.snapshot({ plaintext: true }))],
          encrypted: [...new Uint8Array(await new Response(db.snapshotStream({ encryptionKey: backupKey })).arrayBuffer())],
          forked: await texts(fork),
        };
      });
      for (const error of errors) assert.match(error, /^TypeError: .*not extractable/);
      assert.deepEqual([forked, Buffer.from(encrypted).includes(secret)], [[secret], false]);
      await assertSnapshot(Uint8Array.from(plain), undefined);

      const restored = await elsewhere.evaluate(
        async (bytes, name) => {
          const restore = (encryptionKey) =>
            Snowglobe.restore(new Blob([Uint8Array.from(bytes)]).stream(), { name, storage: 'indexeddb', encryptionKey });
          const { reason } = await restore(deviceKey).catch((error) => error);
          await (await restore([deviceKey, backupKey])).close();
          return [reason, await texts(await Snowglobe.open({ name, storage: 'indexeddb', encryptionKey: deviceKey }))];
        },
        encrypted,
        `copy-${at}`,
      );
      assert.deepEqual(restored, ['key', [secret]]);
    }

    await leader.evaluate(() => db.changeKey(new Uint8Array(32).fill(2)));
    for (const take of [async () => [...(await db.snapshot())], async () => [...(await (await db.fork()).snapshot())]])
      await assertSnapshot(Uint8Array.from(await follower.evaluate(take)), keyOf(2));
  });
});
