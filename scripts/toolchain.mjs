// The Rust side of the set-up: a compiler with a standard library for wasm32-unknown-unknown, and two programs made from wasm-bindgen at
// the version that Cargo.toml pins: one writes the module's JavaScript glue, the other runs the tests in a browser.
// `node scripts/toolchain.mjs` prints the environment to run cargo for wasm by hand; with --tests the one to test by hand, too.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { cache, inRoot } from './lib/paths.mjs';
import { ask, run } from './lib/run.mjs';
import { fingerprint, unlessDone } from './lib/stamp.mjs';
import { main, StepFailed } from './lib/terminal.mjs';
import { ensureWasmTarget } from './setup/wasm-target.mjs';

/** The packages that the programs are built from, and what each takes of wasm-bindgen. */
const PROGRAMS = {
  glue: { title: 'wasm-bindgen', binary: 'snowglobe-glue', crate: 'wasm-bindgen-cli-support' },
  'test-runner': {
    title: 'wasm-bindgen’s test runner',
    binary: 'wasm-bindgen-test-runner',
    crate: 'wasm-bindgen-cli',
  },
};

const pinned = (manifest, name) => new RegExp(`^${name} = "=([^"]+)"$`, 'm').exec(readFileSync(manifest, 'utf8'))?.[1];

/** Glue and module must come from one version. */
function checkVersion(folder, crate) {
  const version = pinned(inRoot('Cargo.toml'), 'wasm-bindgen');
  if (!version) throw new StepFailed('Cargo.toml does not pin wasm-bindgen.', 'write it as `wasm-bindgen = "=x.y.z"`.');
  if (pinned(inRoot(folder, 'Cargo.toml'), crate) !== version) {
    throw new StepFailed(
      `Cargo.toml pins wasm-bindgen ${version}, and ${folder}/Cargo.toml another version of ${crate}.`,
      `write \`${crate} = "=${version}"\` there and run \`cargo generate-lockfile\` in its folder.`,
    );
  }
}

/** Returns the path of a program. It is built on first use, into the cache. */
async function ensureProgram(name, { isLowPriority } = {}) {
  const { title, binary, crate } = PROGRAMS[name];
  const folder = `scripts/setup/${name}`;
  checkVersion(folder, crate);
  const print = fingerprint([folder]);
  // A folder for each state of its sources: checkouts of several versions share the cache.
  const home = join(cache, `${name}-${print.slice(0, 12)}`);
  const program = join(home, 'bin', process.platform === 'win32' ? `${binary}.exe` : binary);
  await unlessDone({ name, print, outputs: [program], stamp: join(home, '.stamp') }, async () => {
    // On a machine without Rust, the wasm toolchain provides cargo.
    const env = ask('cargo', ['--version']) === undefined ? await ensureToolchain() : undefined;
    const built = mkdtempSync(join(tmpdir(), `snowglobe-${name}-`));
    try {
      await run(
        `${title}, built once`,
        'cargo',
        ['install', '--path', inRoot(folder), '--locked', '--root', home, '--force', '--target-dir', built],
        {
          env,
          isLowPriority,
          log: name,
          hint: 'check the network and that `cargo build` works, then run the same command again.',
        },
      );
    } finally {
      // Only the binaries are kept.
      rmSync(built, { recursive: true, force: true });
    }
  });
  return program;
}

let releaseToolchain;
let anyToolchain;

/** The environment that lets cargo build the release modules. Concurrent callers share one set-up. */
export function ensureReleaseToolchain() {
  releaseToolchain ??= ensureWasmTarget(true);
  return releaseToolchain;
}

/** The same for any other build for wasm. */
export function ensureToolchain() {
  anyToolchain ??= releaseToolchain ?? ensureWasmTarget(false);
  return anyToolchain;
}

/** The program that writes the JavaScript glue of a module. */
export const ensureGlueWriter = (options) => ensureProgram('glue', options);

/** The environment that lets `cargo test` run what is built for wasm. */
export async function ensureTestToolchain() {
  const env = await ensureToolchain();
  return { ...env, CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUNNER: await ensureProgram('test-runner') };
}

if (import.meta.main) {
  await main(async () => {
    const { values } = parseArgs({ options: { tests: { type: 'boolean', default: false } } });
    const env = values.tests ? await ensureTestToolchain() : await ensureToolchain();
    for (const [name, value] of Object.entries(env)) console.log(`export ${name}='${value}'`);
  });
}
