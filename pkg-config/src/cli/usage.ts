// What the commands share in reading their options.

/** The options of a command are wrong. The message says how, and the command ends with code 2. */
export class UsageError extends Error {}

export function integer(option: string, text: string, max: number, min = 0): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || value > max || value < min) {
    throw new UsageError(`${option} must be an integer from ${min} to ${max}, not '${text}'`);
  }
  return value;
}

/** The two parts of `NAME=VALUE`. */
export function assignment(option: string, text: string): [string, string] {
  const sign = text.indexOf('=');
  if (sign < 1) throw new UsageError(`${option} must be NAME=VALUE, not '${text}'`);
  return [text.slice(0, sign), text.slice(sign + 1)];
}

/** The two parts of `ID:SECRET`. */
export function accessKey(text: string): [string, string] {
  const colon = text.indexOf(':');
  if (colon < 1 || colon === text.length - 1) throw new UsageError('--access-key must be ID:SECRET');
  return [text.slice(0, colon), text.slice(colon + 1)];
}

/** A count as people read it. */
export function count(amount: number, thing = 'item'): string {
  return `${amount.toLocaleString('en')} ${thing}${amount === 1 ? '' : 's'}`;
}
