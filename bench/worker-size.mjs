// The size of a minimal Worker, bundled as Wrangler does by default.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { bundleWorker } from '../tests/support/workerd.mjs';

/** Returns the bytes of all modules: uncompressed, and with gzip. */
export async function workerSizes() {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-bench-'));
  try {
    const modules = await bundleWorker(join(import.meta.dirname, 'start-up-worker.mjs'), folder);
    const bytes = Buffer.concat(modules.map(({ contents }) => Buffer.from(contents)));
    return [bytes.length, gzipSync(bytes).length];
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
