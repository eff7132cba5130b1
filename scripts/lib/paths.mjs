// Paths: the checkout, generated files in it, and the cache outside it that all clones share.

import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = fileURLToPath(new URL('../..', import.meta.url));
export const inRoot = (...parts) => join(root, ...parts);

/** What wasm-bindgen writes; TypeScript sees it merged with pkg-config/src (rootDirs). */
export const glue = inRoot('target', 'glue');
/** The same for the module of `snowglobe/core`. A quick build has none. */
export const coreGlue = inRoot('target', 'glue-core');
/** What tsc compiles the package's sources into, a file each: what is bundled, and where tests find inner modules. */
export const compiled = inRoot('target', 'js');
/** The publishable package. */
export const pkg = inRoot('pkg');
/** Logs of quiet steps and stamps of finished ones. */
export const tools = inRoot('.tools');

/** Shared by all checkouts of this user, so that a second clone does not build the tools again. */
export const cache = resolve(
  process.env.SNOWGLOBE_CACHE ?? join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'snowglobe'),
);

export const isCi = process.env.CI === 'true';

/** CI starts from a clean checkout, so cargo's output is kept in the cache there. */
const cargoOutput = process.env.CARGO_TARGET_DIR
  ? resolve(process.env.CARGO_TARGET_DIR)
  : isCi
    ? join(cache, 'ci-target')
    : inRoot('target');

/**
 * The wasm build may use another rustc than the native one: a folder each, or they would undo each other's work. cargo locks
 * its folder, so the core module and the fuzz targets, which are compiled concurrently with those, have their own.
 */
export const cargoTargets = {
  native: cargoOutput,
  wasm: join(cargoOutput, 'wasm'),
  core: join(cargoOutput, 'wasm-core'),
  fuzz: join(cargoOutput, 'fuzz'),
};
