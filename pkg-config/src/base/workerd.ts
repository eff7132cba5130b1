// Detects Cloudflare's runtime. The entry cannot tell: some bundlers give a Worker the entry for browsers.

/** True in workerd. `WebSocketPair` exists at every compatibility date; `navigator.userAgent` does not. */
export const isWorkerd = 'WebSocketPair' in globalThis;

/** The memory of an isolate. */
export const ISOLATE_BYTES = 128 * 2 ** 20;
