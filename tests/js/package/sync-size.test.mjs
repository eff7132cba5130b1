// The download of a page with a replica. The engine's hooks are part of core, whose size is checked in tests/packaging/todo.test.mjs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brotliCompressSync } from 'node:zlib';
import { rolldown } from 'rolldown';
import { assertSize } from '../../support/size-limits.mjs';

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

test('what snowglobe/sync adds to snowglobe/core stays within its size limit', async (t) => {
  const bytes = (await scriptBytes('snowglobe/sync', 'openReplica')) - (await scriptBytes('snowglobe/core', 'Snowglobe'));
  assert.ok(bytes > 1_000, `${bytes} bytes cannot include the replica`);
  assertSize(t, 'sync beyond core, Brotli', bytes);
});
