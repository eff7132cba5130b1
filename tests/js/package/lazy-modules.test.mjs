// Service workers have no `import()`. So all that the entry for browsers can reach must be imported statically.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { build } from 'esbuild';
import { packageRoot } from '../../support/package.mjs';

/** The names of the chunks that an entry reaches only through a dynamic import. */
async function findLazyFiles(entry) {
  const { metafile } = await build({
    absWorkingDir: join(packageRoot, 'dist'),
    entryPoints: [entry],
    bundle: true,
    format: 'esm',
    platform: entry.endsWith('node.js') ? 'node' : 'browser',
    conditions: entry.endsWith('workerd.js') ? ['workerd'] : [],
    // The checkout's tsconfig.json maps `snowglobe` to its sources.
    tsconfigRaw: {},
    loader: { '.wasm': 'empty' },
    write: false,
    metafile: true,
  });
  const eager = new Set([entry]);
  for (const file of eager) {
    for (const { path, kind } of metafile.inputs[file].imports) if (kind === 'import-statement') eager.add(path);
  }
  const lazy = Object.keys(metafile.inputs).filter((file) => !eager.has(file));
  return lazy.map((file) => /([^/]+)-[\w-]{8}\.js$/.exec(file)[1]);
}

const found = {};
const lazyFiles = (entry) => (found[entry] ??= findLazyFiles(entry));

test('the entry for browsers leaves nothing to a dynamic import', async () => {
  assert.deepEqual(await lazyFiles('entries/browser.js'), []);
  assert.ok((await lazyFiles('entries/node.js')).includes('owner'));
});

test('a Worker evaluates all code that it can use at start-up, where no CPU limit of a request can terminate it', async () => {
  for (const folder of ['', 'core/']) assert.deepEqual(await lazyFiles(`${folder}entries/workerd.js`), []);
  assert.deepEqual(await lazyFiles('sync-server-workerd.js'), []);
});

test('only the entries for servers reach the code of followers, and only on first use', async () => {
  for (const folder of ['', 'core/']) {
    assert.ok((await lazyFiles(`${folder}entries/node.js`)).includes('followers'));
    // A static import would fail this build, which cannot resolve `node:net`.
    for (const entry of ['browser', 'workerd'])
      assert.ok(!(await lazyFiles(`${folder}entries/${entry}.js`)).includes('followers'));
  }
});
