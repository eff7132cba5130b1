// What a template leaves open, and what its user has said of it.

/** Values by the names of what a template leaves open. */
export type Parameters = Readonly<Record<string, string | number | boolean | readonly string[]>>;

/** Collects the names that nobody has given a value, so that a user is asked for all of them at once. */
export class OpenNames {
  private readonly missing = new Set<string>();
  private readonly known = new Set<string>();
  private readonly causes = new Set<string>();

  constructor(private readonly given: Parameters) {}

  /** The value that was given for a name. */
  get(name: string): unknown {
    this.known.add(name);
    return Object.hasOwn(this.given, name) ? this.given[name] : undefined;
  }

  /** The given value of what a template does not say; if there is none, the name stands in until `check` is called. */
  ask(name: string): unknown {
    const value = this.get(name);
    if (value === undefined) this.missing.add(name);
    return value ?? name;
  }

  /** Whether a string is the stand-in that `ask` returned. */
  isMissing(name: string): boolean {
    return this.missing.has(name);
  }

  /** Records why a value or a table may be missing. */
  note(cause: string): void {
    this.causes.add(cause);
  }

  /** The recorded causes, to append to an error message. */
  get notes(): string {
    return this.causes.size === 0 ? '' : ` (${listed(this.causes, '; ')})`;
  }

  /** Notes the names that may be given for a template: its parameters, and what it mentions without need of it. */
  allow(parameters: Iterable<string>, template: object): void {
    for (const name of parameters) this.known.add(name);
    const names = Object.keys(this.given);
    const text = names.length === 0 ? '' : JSON.stringify(template);
    for (const name of names) if (text.includes(name)) this.known.add(name);
  }

  /** @throws Error that lists what is missing, or names that mean nothing */
  check(): void {
    const unknown = Object.keys(this.given).filter((name) => !this.known.has(name));
    if (unknown.length > 0) {
      const known = this.known.size === 0 ? 'it has none' : `it has ${listed(this.known, ', ')}`;
      throw new Error(`The template has no parameter ${unknown.join(', ')}; ${known}`);
    }
    if (this.missing.size === 0) return;
    const names = [...this.missing];
    const example = `--parameter '${names[0]}=VALUE', or { parameters: { '${names[0]}': VALUE } }`;
    throw new Error(
      `The template has unresolved values: ${listed(this.missing, ', ')}${this.notes}. Provide each one: ${example}`,
    );
  }
}

const LISTED_MAX = 100;

function listed(names: ReadonlySet<string>, separator: string): string {
  return (
    [...names].slice(0, LISTED_MAX).join(separator) + (names.size > LISTED_MAX ? ` and ${names.size - LISTED_MAX} more` : '')
  );
}
