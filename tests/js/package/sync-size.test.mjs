// The download of a page with a replica. The engine's hooks are part of core, whose size is checked in tests/packaging/todo.test.mjs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brotliCompressSync } from 'node:zlib';
import { rolldown } from 'rolldown';
import { isFullScale } from '../../support/scale.mjs';
import { printSize } from '../../support/size-limits.mjs';

async function scriptOf(entry, name) {
  const page = {
    resolveId(id) {
      return id === 'page' ? id : null;
    },
    load: (id) => (id === 'page' ? `export { ${name} } from '${entry}'` : null),
  };
  // The repository's own configuration maps the package's name to its sources.
  const bundle = await rolldown({
    input: 'page',
    cwd: import.meta.dirname,
    platform: 'browser',
    tsconfig: false,
    plugins: [page],
  });
  const { output } = await bundle.generate({ minify: true });
  return output.map(({ code }) => code).join('');
}

test("snowglobe/sync downloads core's module, and not the full one", async (t) => {
  const sync = await scriptOf('snowglobe/sync', 'openReplica');
  const modulesOf = (script) => [...new Set(script.match(/snowglobe_\w+\.wasm/g))];
  assert.deepEqual(modulesOf(sync), ['snowglobe_core_bg.wasm']);
  if (!isFullScale) return;
  const core = await scriptOf('snowglobe/core', 'Snowglobe');
  const bytes = brotliCompressSync(sync).length - brotliCompressSync(core).length;
  printSize(t, 'sync beyond core, Brotli', bytes);
});
