// Modules of the console's source that need no page, for tests in Node.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build } from 'esbuild';

const root = fileURLToPath(new URL('../../../www/', import.meta.url));

/** What a module of `www/src` exports: `await source('data/changes.ts')`. */
export async function source(path) {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-source-'));
  try {
    const file = join(folder, 'module.mjs');
    await build({
      entryPoints: [join(root, 'src', path)],
      outfile: file,
      bundle: true,
      format: 'esm',
      platform: 'node',
      // Vite defines it for the console.
      define: { 'import.meta.env': '{}' },
      logLevel: 'error',
    });
    return await import(pathToFileURL(file));
  } finally {
    await rm(folder, { recursive: true });
  }
}
