// Bundles and starts the Workers of this folder. They import the checkout's package, because they also import its other tests.

import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { Miniflare } from '../miniflare.mjs';
import { withPlainFetch } from './plain-fetch.mjs';

export const here = (path) => fileURLToPath(new URL(path, import.meta.url));

/** Returns the modules for Miniflare, the entry first. `options` are esbuild's. */
export async function bundle(options) {
  const { outputFiles } = await build({
    outdir: 'bundle',
    write: false,
    bundle: true,
    format: 'esm',
    target: 'es2022',
    conditions: ['workerd', 'worker', 'browser'],
    mainFields: ['browser', 'module', 'main'],
    keepNames: true,
    external: ['cloudflare:workers', 'node:*'],
    loader: { '.wasm': 'copy' },
    // The checkout's tsconfig.json maps `snowglobe` to its sources.
    tsconfigRaw: {},
    logLevel: 'error',
    ...options,
  });
  const modules = outputFiles.map(({ path, contents }) => ({
    type: path.endsWith('.wasm') ? 'CompiledWasm' : 'ESModule',
    path: basename(path),
    contents: path.endsWith('.wasm') ? contents : new TextDecoder().decode(contents),
  }));
  return modules.sort((a, b) => b.type.localeCompare(a.type));
}

/** For a Worker that imports isolates.mjs. Each entry point gets its own copy of the package. */
export const bundleWithCopy = (entry, options) =>
  bundle({
    entryPoints: { worker: entry, 'other-isolate': here('other-isolate.mjs') },
    outExtension: { '.js': '.mjs' },
    external: ['cloudflare:workers', 'node:*', './other-isolate.mjs'],
    ...options,
  });

const WITHOUT_NODE = ['no_nodejs_compat', 'no_nodejs_compat_v2'];

/** The options of a Worker that defines and binds these classes. Despite its date, it has Node's APIs only with `nodejs_compat`. */
export const worker = (modules, classes, { compatibilityFlags: flags = [], ...more } = {}) => ({
  modules,
  compatibilityDate: '2026-12-08',
  compatibilityFlags: flags.includes('nodejs_compat') ? flags : [...flags, ...WITHOUT_NODE],
  durableObjects: Object.fromEntries(classes.map((className) => [className.toUpperCase(), { className, useSQLite: true }])),
  ...more,
});

/** The title of the last test that has started inside workerd. */
let latestTest;
const started = [];

function handleStructuredLogs({ message }) {
  latestTest = /^test: (.*)/.exec(message)?.[1] ?? latestTest;
  if (process.env.WORKERD_LOG) console.error(message);
}

/** workerd logs every reset of an object. `WORKERD_LOG=1` shows its output. */
export function startWorkerd(options) {
  const workerd = withPlainFetch(new Miniflare({ cf: false, handleStructuredLogs, ...options }));
  started.push(workerd);
  return workerd;
}

/** Returns the JSON of a response. The Workers report an exception as a 500 with its stack. */
export async function json(pending) {
  const response = await pending;
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

/** An esbuild plugin for tests that run inside workerd. */
export const nodeTest = {
  name: 'node-test',
  setup: ({ onResolve }) => onResolve({ filter: /^node:test$/ }, () => ({ path: here('node-test.mjs') })),
};

/** Below the timeout of a test file, which would not say where workerd hangs. Long runs, such as `SEEDS=20`, are not in CI. */
const HANG_MS = 600_000;

async function failOnHang(signal) {
  await sleep(HANG_MS, undefined, { ref: false, signal });
  // Later tests would wait for the same process. This kills it, and rejects for one that has been disposed of.
  for (const workerd of started.splice(0)) workerd.dispose().catch(() => {});
  assert.fail(`workerd has not finished the test "${latestTest}"`);
}

/** Reports the results of `runTests()` as subtests of `t`. A test whose title ends in a key of `expected` must fail with that message. */
export async function report(t, response, expected = {}) {
  const finished = new AbortController();
  const watchdogs = process.env.CI ? [failOnHang(finished.signal)] : [];
  const results = await Promise.race([json(response), ...watchdogs]).finally(() => finished.abort());
  assert.notEqual(results.length, 0);
  for (const { title, failure } of results) {
    const [, message] = Object.entries(expected).find(([end]) => title.endsWith(end)) ?? [];
    await t.test(title, () =>
      message === undefined ? assert.ok(failure === undefined, failure) : assert.match(failure, message),
    );
  }
}
