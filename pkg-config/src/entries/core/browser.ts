// `snowglobe/core` for pages and workers. Its code is published beside the wasm module, where a bundle that replaces it finds that file too.
export * from './page.js';
