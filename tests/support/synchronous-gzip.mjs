// For tests on simulated time, which does not wait for the thread pool in which the real stream compresses an export.

import { gzipSync } from 'node:zlib';

globalThis.CompressionStream = class extends TransformStream {
  constructor() {
    super({ transform: (chunk, output) => output.enqueue(gzipSync(chunk)) });
  }
};
