// Validation of arguments and options.

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** @throws TypeError if the object has a field that is not allowed */
export function rejectUnknown(kind: string, object: object, allowed: readonly string[]): void {
  for (const name of Object.keys(object)) {
    if (!allowed.includes(name)) throw new TypeError(`Unknown ${kind} '${name}'; use one of ${allowed.join(', ')}`);
  }
}

/** @throws TypeError with the option's name, its value and what is expected, unless `isValid` */
export function expect(isValid: boolean, option: string, value: unknown, expected: string): void {
  if (isValid) return;
  throw new TypeError(`${option} is ${shown(value)}; it must be ${expected}`);
}

/** Formats a value for an error message. */
export function shown(value: unknown): string {
  if (typeof value === 'string') return `'${value}'`;
  if (typeof value === 'function') return 'a function';
  if (typeof value !== 'object') return String(value);
  if (value instanceof Promise) return 'a promise';
  try {
    return JSON.stringify(value);
  } catch {
    // It is circular, or contains a bigint.
    return 'an object';
  }
}
