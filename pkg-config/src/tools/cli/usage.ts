// Option parsers that the commands share.

/** Invalid options. The command exits with code 2. */
export class UsageError extends Error {}

/** Returns `args`. @throws UsageError for an option like `-name`, of which Node's parser would name only the first letter */
export function withoutSingleDashNames(args: string[]): string[] {
  for (const arg of args) {
    if (arg === '--') break;
    const [option] = /^-(?![hv]+$)[a-z][^=]+/i.exec(arg) ?? [];
    if (option !== undefined) throw new UsageError(`Unknown option '${option}'.`);
  }
  return args;
}

export function integer(option: string, text: string, max: number, min = 0): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || value > max || value < min) {
    throw new UsageError(`${option} must be an integer from ${min} to ${max}, not '${text}'`);
  }
  return value;
}

/** Parses `NAME=VALUE`. */
export function assignment(option: string, text: string): [string, string] {
  const sign = text.indexOf('=');
  if (sign < 1) throw new UsageError(`${option} must be NAME=VALUE, not '${text}'`);
  return [text.slice(0, sign), text.slice(sign + 1)];
}

/** Formats a count, such as `1,200 items`. */
export function count(amount: number, noun = 'item'): string {
  return `${amount.toLocaleString('en')} ${noun}${amount === 1 ? '' : 's'}`;
}
