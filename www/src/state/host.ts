// Where the console runs.

/** True in the panel of `snowglobe/console`, where the URL, the history and the storage belong to the application. */
export const isEmbedded = import.meta.env.MODE === 'embedded';

/** True if `snowglobe console` has served the page. */
export const isProxied = globalThis.document?.querySelector('meta[name="snowglobe-proxy"]') != null;
