// TextDecoder and TextEncoder, with a fallback to Node's. The bundler substitutes them for the globals (scripts/setup/bundles.mjs),
// because jsdom in Jest has neither, and the wasm glue needs them at import time.

const host = globalThis as Partial<Pick<typeof globalThis, 'TextDecoder' | 'TextEncoder'>>;
const node = host.TextDecoder === undefined ? globalThis.process?.getBuiltinModule?.('node:util') : undefined;

export const TextDecoder = host.TextDecoder ?? node?.TextDecoder;
export const TextEncoder = host.TextEncoder ?? node?.TextEncoder;
