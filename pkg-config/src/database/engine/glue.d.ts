// The build generates glue.js from the output of wasm-bindgen: see scripts/setup/script-build.mjs.

/** Returns a new copy of wasm-bindgen's classes and functions. Each copy belongs to one instance of the module. */
export function createGlue(): typeof import('../../snowglobe_wasm.js');
