// Unlike `expect` of base/checks.ts, it omits the value: the client entry has no room to format one.

/** @throws TypeError unless `isValid` */
export function expect(isValid: boolean, name: string, expected: string): void {
  if (!isValid) throw new TypeError(`${name} must be ${expected}`);
}
