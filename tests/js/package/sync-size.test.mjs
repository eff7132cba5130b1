// The download of a page with a replica. The engine's hooks are part of core, whose limit is in tests/packaging/todo.test.mjs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brotliCompressSync } from 'node:zlib';
import { rolldown } from 'rolldown';

async function scriptBytes(entry, name) {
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
  return output.reduce((sum, { code }) => sum + brotliCompressSync(code).length, 0);
}

test('snowglobe/sync adds at most 17,000 bytes to snowglobe/core with Brotli', async (t) => {
  const bytes = (await scriptBytes('snowglobe/sync', 'openReplica')) - (await scriptBytes('snowglobe/core', 'Snowglobe'));
  t.diagnostic(`${bytes} bytes`);
  assert.ok(bytes > 1_000 && bytes <= 17_000, `${bytes} bytes`);
});
