// Validates the options of the command line.

export function positiveOption(options, name) {
  if (options[name] === undefined) return undefined;
  const value = Number(options[name]);
  if (!(value > 0 && Number.isFinite(value))) throw new RangeError(`--${name} expects a positive number, got ${options[name]}`);
  return value;
}
