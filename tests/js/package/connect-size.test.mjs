// The download of a page whose database is in a worker.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brotliCompressSync } from 'node:zlib';
import { build } from 'esbuild';

test('snowglobe/connect and snowglobe/react take at most 25,000 bytes with Brotli, and refer to no other file', async (t) => {
  const { outputFiles } = await build({
    stdin: { contents: "export * from 'snowglobe/connect'; export * from 'snowglobe/react'", resolveDir: import.meta.dirname },
    bundle: true,
    minify: true,
    format: 'esm',
    external: ['react'],
    write: false,
    // The repository's own configuration maps the package's name to its sources.
    tsconfigRaw: {},
  });
  const [{ text }] = outputFiles;
  assert.equal(/\.wasm|WebAssembly|import\(|import\.meta/.exec(text)?.[0], undefined);
  const bytes = brotliCompressSync(text).length;
  t.diagnostic(`${bytes} bytes`);
  assert.ok(bytes <= 25_000, `${bytes} bytes`);
});
