// Miniflare for all tests and benchmarks. Imported directly, it starts a workerd that can hang.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { V8_FLAGS } from '../support/workerd-flags.mjs';

const require = createRequire(import.meta.url);
const Module = require('node:module');

process.env.MINIFLARE_WORKERD_V8_FLAGS = V8_FLAGS.join(' ');

/** Miniflare grows the buffer of a configuration by 4 KB, and copies all modules each time. So it is patched as it is loaded. */
function loadMiniflare() {
  const { _compile } = Module.prototype;
  Module.prototype._compile = function (source, ...rest) {
    Module.prototype._compile = _compile;
    return _compile.call(this, source.replace('SEGMENT_GROWTH = 4096', 'SEGMENT_GROWTH = 2 ** 22'), ...rest);
  };
  // An import would first scan its 4 MB for the names of the exports, which takes longer than loading it.
  return require('miniflare');
}

const tools = loadMiniflare();

function converted(options) {
  // The conversion would drop these silently.
  for (const name of Object.keys(options)) assert.doesNotMatch(name, /Persist$|^handleRuntimeStdio$/);
  return tools.convertV4MiniflareOptions(options);
}

/** It takes flat options, which are much shorter. Under `resourcePersistencePath`, objects are in `do`, and buckets in `r2`. */
export class Miniflare extends tools.Miniflare {
  constructor(options) {
    super(converted(options));
  }

  setOptions(options) {
    return super.setOptions(converted(options));
  }
}

export const serializeConfig = (config) => tools.serializeConfig({ ...config, v8Flags: V8_FLAGS });
