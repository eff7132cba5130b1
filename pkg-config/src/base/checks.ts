// Errors that say what is wrong with what somebody has given.

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** @throws TypeError if an object has a member that is not allowed */
export function refuseUnknown(what: string, given: object, allowed: readonly string[]): void {
  for (const name of Object.keys(given)) {
    if (!allowed.includes(name)) throw new TypeError(`Unknown ${what} '${name}'; use one of ${allowed.join(', ')}`);
  }
}

/** @throws TypeError with the option's name, its value and what it must be, unless `holds` */
export function expect(holds: boolean, option: string, value: unknown, wanted: string): void {
  if (holds) return;
  throw new TypeError(`${option} is ${shown(value)}; it must be ${wanted}`);
}

/** A value as a message shows it. */
export function shown(value: unknown): string {
  if (typeof value === 'string') return `'${value}'`;
  if (typeof value === 'function') return 'a function';
  if (typeof value !== 'object') return String(value);
  if (value instanceof Promise) return 'a promise';
  try {
    return JSON.stringify(value);
  } catch {
    // It holds itself, or a bigint.
    return 'an object';
  }
}
