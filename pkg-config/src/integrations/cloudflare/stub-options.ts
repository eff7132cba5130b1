// The options of every stub that the package creates.

/**
 * The runtime retries each failed RPC after its own random backoff, which reorders writes. It also reports only the error of the last attempt, so
 * an executed write can appear to be throttled. A runtime without such retries ignores the option.
 */
export const NO_RETRIES = { retry: { maxRetries: 0 } };

/** Adds {@link NO_RETRIES}, unless the caller has set `retry`. The runtime rejects what is not an object. */
export function stubOptions(given: unknown): unknown {
  const options = given ?? {};
  if (typeof options !== 'object' || Reflect.get(options, 'retry') !== undefined) return options;
  if (isPlain(options)) return { ...options, ...NO_RETRIES };
  // The runtime also reads inherited fields and getters, which a copy would lose.
  return new Proxy({ ...options, ...NO_RETRIES }, { get: (copy, name) => Reflect.get(name in copy ? copy : options, name) });
}

const isPlain = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;

/** Compares plain objects by their fields, and anything else by identity. */
const areEqual = (a: unknown, b: unknown, ignored?: string): boolean =>
  a === b ||
  (isPlain(a) && isPlain(b) && Object.keys({ ...a, ...b }).every((name) => name === ignored || areEqual(a[name], b[name])));

/** Whether calls with these options can share a stub. A location hint affects only the call that creates the object, and so only the first. */
export const areEquivalent = (a: unknown, b: unknown): boolean => areEqual(a, b, 'locationHint');
