// The wasm module: cargo, wasm-bindgen and, for a release, wasm-opt. What it leaves in target/glue goes into the package as it is.

import { appendFileSync, copyFileSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { cargoTargets, glue, inRoot } from '../lib/paths.mjs';
import { ask, run, sideBySide } from '../lib/run.mjs';
import { fingerprint, isDone, unlessDone } from '../lib/stamp.mjs';
import { ensureGlueWriter, ensureToolchain } from '../toolchain.mjs';
import { isKept, keepBuilt, takeBuilt } from './built-modules.mjs';
import { ensureNpm, nodeTool } from './npm.mjs';

const TARGET = 'wasm32-unknown-unknown';
export const wasmFile = join(glue, 'snowglobe_wasm_bg.wasm');
export const glueFile = join(glue, 'snowglobe_wasm.js');

/**
 * What the module may use, which the linker writes down and wasm-bindgen reads: all that the compiler assumes except functions with
 * several results. V8 has to make an optimised wrapper for each type of such a function while it compiles the module,
 * 2 ms of opening; with one result at most, as wasm-bindgen then has it, one wrapper does for all. Only the names are checked, not
 * the objects, since those of the standard library say that they might.
 */
const FEATURES = [
  'bulk-memory',
  'bulk-memory-opt',
  'call-indirect-overlong',
  'mutable-globals',
  'nontrapping-fptoint',
  'reference-types',
  'sign-ext',
  'simd128',
];
const LINKER = [`--features=${FEATURES.join(',')}`, '--no-check-features'].flatMap((flag) => ['-C', `link-arg=${flag}`]);

/**
 * Two functions of the glue that it keeps to itself, for a module of two parts, which is instantiated by pkg-config/src/engine/wasm.ts.
 * TypeScript and the bundler fail if a version of wasm-bindgen lacks one.
 */
const INNER_EXPORTS = {
  'snowglobe_wasm.js': 'export { __wbg_finalize_init, __wbg_get_imports };\n',
  'snowglobe_wasm.d.ts': `
export function __wbg_get_imports(): WebAssembly.Imports;
export function __wbg_finalize_init(instance: WebAssembly.Instance, module: WebAssembly.Module): InitOutput;
`,
};

/** cargo's profiles: their flags, and the folder that each builds into. */
const PROFILES = {
  release: { title: 'wasm: compile (release, several minutes)', flags: ['--release'], folder: 'release' },
  // Without the rlib, only code that the exports can reach is compiled.
  quick: { title: 'wasm: compile', flags: ['--profile', 'quick', '--crate-type', 'cdylib'], folder: 'quick' },
  dev: { title: 'wasm: compile', flags: [], folder: 'debug' },
};

/**
 * Builds the module unless its sources are unchanged. `profile` is 'release', 'dev' (debug assertions) or 'quick' (the shortest compile
 * time, or the release build if one exists). `optimise` is the level for wasm-opt, or 'none'.
 */
export async function buildWasm(kind) {
  // Only the last steps need these. They are set up while the compiler's single-threaded phases leave a core idle.
  const tools = Promise.all([ensureGlueWriter(), ensureNpm()]);
  await sideBySide(
    () => tools,
    async () => buildModule(kind, await ensureToolchain(), tools),
  );
}

async function buildModule({ profile, optimise }, env, tools) {
  const compiler = ask('rustc', ['-vV'], { env: { ...process.env, ...env } });
  const inputs = ['src', 'Cargo.toml', 'Cargo.lock', '.cargo', 'scripts/setup/rust-build.mjs', 'scripts/setup/glue'];
  const printOf = (...kind) => fingerprint(inputs, [...kind, compiler]);
  const step = { name: 'wasm', outputs: [wasmFile, glueFile] };
  const release = printOf('release', 'O1');
  if (profile === 'quick' && (isDone({ ...step, print: release }) || isKept(release))) {
    return buildModule({ profile: 'release', optimise: 'O1' }, env, tools);
  }
  const print = printOf(profile, optimise);
  await unlessDone({ ...step, print }, async () => {
    if (takeBuilt(print)) return;
    const compiled = await compile(profile, env);
    const [glueWriter] = await tools;
    await writeGlue(profile, glueWriter, compiled);
    if (optimise !== 'none') await optimiseWasm(optimise);
  });
  // Also if the step was skipped: CI may restore a checkout's outputs without the cache.
  if (!isKept(print)) keepBuilt(print);
}

/** Returns the path of cargo's output. */
async function compile(profile, env) {
  const { title, flags, folder } = PROFILES[profile];
  await run(
    title,
    'cargo',
    ['rustc', '--lib', '--target', TARGET, '--target-dir', cargoTargets.wasm, ...flags, '--', ...LINKER],
    { env, log: 'wasm-compile', hint: 'fix the error above; `npm run build -- --dev` recompiles faster.' },
  );
  return join(cargoTargets.wasm, TARGET, folder, 'snowglobe.wasm');
}

async function writeGlue(profile, glueWriter, compiled) {
  rmSync(glue, { recursive: true, force: true });
  mkdirSync(glue, { recursive: true });
  const strip = profile === 'dev' ? [] : ['--strip'];
  await run('wasm: generate the JavaScript glue', glueWriter, [compiled, glue, 'snowglobe_wasm', ...strip], {
    log: 'wasm-bindgen',
    hint: 'Cargo.toml must pin the version of wasm-bindgen that Cargo.lock has.',
  });
  // It describes the module's raw exports; for a .wasm import TypeScript would take it for the module.
  rmSync(join(glue, 'snowglobe_wasm_bg.wasm.d.ts'), { force: true });
  for (const [file, text] of Object.entries(INNER_EXPORTS)) appendFileSync(join(glue, file), text);
}

async function optimiseWasm(level) {
  const before = inRoot('target', 'before-wasm-opt.wasm');
  copyFileSync(wasmFile, before);
  const [command, args] = nodeTool('binaryen/bin/wasm-opt', `-${level}`, before, '-o', wasmFile);
  await run(`wasm: optimise (wasm-opt -${level})`, command, args, {
    log: 'wasm-opt',
    hint: '`npm run build -- --wasm-opt=none` leaves this step out.',
  });
}
