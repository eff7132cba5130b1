// The host's own classes for text in bytes. The bundler puts them in the place of the globals (scripts/setup/script-build.mjs),
// because jsdom in Jest has none, and the module's glue asks for one as soon as it is imported.

const host = globalThis as Partial<Pick<typeof globalThis, 'TextDecoder' | 'TextEncoder'>>;
const node = host.TextDecoder === undefined ? globalThis.process?.getBuiltinModule?.('node:util') : undefined;

export const TextDecoder = host.TextDecoder ?? node?.TextDecoder;
export const TextEncoder = host.TextEncoder ?? node?.TextEncoder;
