// Some stores return the values with each listing. Their adapters can find a single key instead, which downloads only its value.

/** Resolves with the greatest key that starts with `prefix`, and is less than `before` if that is given. */
export type LastKeyReader = (prefix: string, before?: string) => Promise<string | undefined>;

/** By adapter. An application's wrapper has none, because it may change the keys. */
export const lastKeyReaders = new WeakMap<object, LastKeyReader>();
