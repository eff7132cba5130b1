// Limits on templates. References between values let a short template expand exponentially, or without end.

/** Far above real templates, and far below what overflows the stack of a recursive function. */
export const DEPTH_MAX = 200;

const VALUES_MAX = 1_000_000;
const CHARACTERS_PER_VALUE = 32;

/** The work that resolving one template may take, including its nested stacks and the files that it references. */
export class Budget {
  private left = VALUES_MAX;

  /** @param subject names the template in errors */
  constructor(readonly subject = 'The template') {}

  /** @throws Error if the budget is exhausted */
  spend(values: number, characters = 0): void {
    this.left -= values + characters / CHARACTERS_PER_VALUE;
    if (this.left >= 0) return;
    throw new Error(`${this.subject} expands to more than the limit of 1,000,000 values or 32 million characters`);
  }
}

export function tooDeep(subject: string): Error {
  return new Error(`${subject} has a value that is circular or nested more than ${DEPTH_MAX} levels deep`);
}

/** @throws Error if a parsed document is circular, is nested too deeply, or repeats shared objects too often */
export function checkStructure(document: unknown, subject: string): void {
  const repetitions = new Budget(subject);
  const seen = new Set<object>();
  const visit = (node: unknown, depth: number): void => {
    if (typeof node !== 'object' || node === null) return;
    if (depth === DEPTH_MAX) throw tooDeep(subject);
    const values = Object.values(node);
    if (seen.has(node)) repetitions.spend(values.length);
    else if (values.length > 0) seen.add(node);
    for (const value of values) visit(value, depth + 1);
  };
  visit(document, 0);
}
