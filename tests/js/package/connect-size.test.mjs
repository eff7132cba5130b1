// The download of a page whose database is in a worker.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brotliCompressSync } from 'node:zlib';
import { build } from 'esbuild';
import { printSize } from '../../support/size-limits.mjs';

test('snowglobe/connect and snowglobe/react refer to no other file', async (t) => {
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
  printSize(t, 'connect and react, Brotli', brotliCompressSync(text).length);
});
