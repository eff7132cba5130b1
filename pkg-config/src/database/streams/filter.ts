// Filter patterns, as in AWS Lambda's FilterCriteria. A pattern is an object with the event's shape; its leaves list the accepted
// values. All members of a pattern must match, and one entry of each list. If the event has a list, as items do, its entries
// count as standing in its place, and all members of a pattern must match within one entry.
import { isRecord } from '../../base/checks.js';

/**
 * An accepted value, or one of Lambda's rules, at a leaf of a filter pattern. A range is `{ numeric: ['>', 0, '<=', 100] }`. Unlike in
 * Lambda, `numeric` also matches an item's numbers.
 */
export type FilterRule =
  | string
  | number
  | boolean
  | null
  | { exists: boolean }
  | { prefix: string | { 'equals-ignore-case': string } }
  | { suffix: string | { 'equals-ignore-case': string } }
  | { 'equals-ignore-case': string }
  | { numeric: readonly (string | number)[] }
  | {
      'anything-but':
        | string
        | number
        | readonly (string | number)[]
        | { prefix: string | readonly string[] }
        | { suffix: string | readonly string[] }
        | { 'equals-ignore-case': string | readonly string[] };
    };

/**
 * An event filter pattern. It has the structure of a stream record, and all its fields must match. Each leaf is an array of
 * {@link FilterRule}, of which one must match. `$or: [pattern, pattern]` accepts alternatives.
 */
export type FilterPattern = { readonly [member: string]: FilterPattern | readonly FilterRule[] | readonly FilterPattern[] };

/** Whether a leaf's value is accepted, among all that stand at its path; undefined stands for one that is not there. */
type Test = (value: unknown, all: readonly unknown[]) => boolean;
/** Whether an object matches, among all that stand at its path; undefined stands for one that is not there. */
type Match = (value: unknown, all: readonly unknown[]) => boolean;

/**
 * Makes a pattern ready for use.
 *
 * @throws TypeError that says what is wrong with it
 */
export function compilePattern(pattern: unknown): (event: unknown) => boolean {
  const match = compileObject(pattern, 'the pattern');
  return (event) => match(event, [event]);
}

function compileObject(pattern: unknown, path: string): Match {
  if (!isRecord(pattern)) throw wrong(path, 'must be an object');
  const members = Object.entries(pattern);
  if (members.length === 0) throw wrong(path, 'must not be empty');
  const tests = members.map(([name, inner]): Match => {
    const place = `${path}.${name}`;
    if (name === '$or') return compileAlternatives(inner, place);
    if (Array.isArray(inner)) return compileLeaf(name, inner, place);
    return within(name, compileObject(inner, place));
  });
  return (value, all) => tests.every((test) => test(value, all));
}

/** Tries a member of an object: any of its entries, if it is a list. */
function within(name: string, test: Test): Match {
  return (value, all) => {
    const every = all.flatMap((one) => entriesOf(one, name));
    return entriesOf(value, name).some((one) => test(one, every));
  };
}

/** What stands at a member: the entries of a list and of lists in it. An empty list stands for itself. */
function entriesOf(value: unknown, name: string): readonly unknown[] {
  const member = isRecord(value) ? value[name] : undefined;
  if (!Array.isArray(member)) return [member];
  const entries: readonly unknown[] = member.flat(Number.POSITIVE_INFINITY);
  return entries.length > 0 ? entries : [member];
}

function compileAlternatives(alternatives: unknown, path: string): Match {
  if (!Array.isArray(alternatives) || alternatives.length < 2) throw wrong(path, 'must be an array of at least two patterns');
  const matches = alternatives.map((one, at) => compileObject(one, `${path}[${at}]`));
  return (value, all) => matches.some((match) => match(value, all));
}

function compileLeaf(name: string, rules: readonly unknown[], path: string): Match {
  if (rules.length === 0) throw wrong(path, 'must not be an empty array');
  const tests = rules.map((rule, at) => compileRule(rule, `${path}[${at}]`));
  return within(name, (value, all) => tests.some((test) => test(value, all)));
}

function compileRule(rule: unknown, path: string): Test {
  if (rule === null || typeof rule === 'string' || typeof rule === 'number' || typeof rule === 'boolean') {
    return (value) => value === rule;
  }
  const [entry, ...more] = isRecord(rule) ? Object.entries(rule) : [];
  if (entry === undefined || more.length > 0) throw wrong(path, 'must be a value or an object with exactly one rule');
  const [kind, operand] = entry;
  switch (kind) {
    case 'exists':
      return compileExists(operand, path);
    case 'prefix':
    case 'suffix':
    case 'equals-ignore-case':
      return compileText(kind, operand, path);
    case 'numeric':
      return compileNumeric(operand, path);
    case 'anything-but':
      return compileAnythingBut(operand, path);
    default:
      throw wrong(path, `has the unknown rule '${kind}'`);
  }
}

/** Whether a leaf is there: objects do not count, as patterns say so about leaves only. */
function compileExists(operand: unknown, path: string): Test {
  if (typeof operand !== 'boolean') throw wrong(path, 'must be true or false');
  const isLeaf: (value: unknown) => boolean = (value) => value !== undefined && !isRecord(value);
  return operand ? isLeaf : (_, all) => !all.some(isLeaf);
}

type TextRule = 'prefix' | 'suffix' | 'equals-ignore-case';

function compileText(kind: TextRule, operand: unknown, path: string): Test {
  if (kind !== 'equals-ignore-case' && isRecord(operand)) {
    const folded = operand['equals-ignore-case'];
    if (typeof folded !== 'string') throw wrong(path, 'must be a string');
    return textTest(kind, folded, true);
  }
  if (typeof operand !== 'string') throw wrong(path, 'must be a string');
  return textTest(kind, operand, kind === 'equals-ignore-case');
}

function textTest(kind: TextRule, wanted: string, ignoreCase: boolean): Test {
  const fold = (text: string): string => (ignoreCase ? text.toLowerCase() : text);
  const folded = fold(wanted);
  return (value) => {
    if (typeof value !== 'string') return false;
    const text = fold(value);
    if (kind === 'prefix') return text.startsWith(folded);
    return kind === 'suffix' ? text.endsWith(folded) : text === folded;
  };
}

const comparisons: Record<string, (a: number, b: number) => boolean> = {
  '=': (a, b) => a === b,
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
  '>': (a, b) => a > b,
  '>=': (a, b) => a >= b,
};

/** `["=", 5]`, `[">", 0, "<=", 100]`. Items hold numbers as texts: those count as the numbers they are. */
function compileNumeric(operand: unknown, path: string): Test {
  const fault = wrong(path, 'must be an array of numeric comparisons, such as [">", 0, "<=", 100]');
  if (!Array.isArray(operand) || (operand.length !== 2 && operand.length !== 4)) throw fault;
  const tests: ((value: number) => boolean)[] = [];
  for (let at = 0; at < operand.length; at += 2) {
    const compare = comparisons[String(operand[at])];
    const bound: unknown = operand[at + 1];
    if (compare === undefined || typeof bound !== 'number') throw fault;
    tests.push((value) => compare(value, bound));
  }
  return (value) => {
    const isNumber = typeof value === 'number' || (typeof value === 'string' && /^-?\d+(\.\d+)?$/.test(value));
    return isNumber && tests.every((test) => test(Number(value)));
  };
}

function compileAnythingBut(operand: unknown, path: string): Test {
  const unwanted = excluded(operand, path);
  return (value) => value !== undefined && !isRecord(value) && !unwanted.some((test) => test(value, []));
}

function excluded(operand: unknown, path: string): Test[] {
  if (isRecord(operand)) {
    const [entry, ...more] = Object.entries(operand);
    if (entry === undefined || more.length > 0) throw wrong(path, 'must have exactly one rule in anything-but');
    const [kind, texts] = entry;
    if (kind !== 'prefix' && kind !== 'suffix' && kind !== 'equals-ignore-case')
      throw wrong(path, `cannot use '${kind}' in anything-but`);
    return listOf(texts).map((text) => compileText(kind, text, path));
  }
  return listOf(operand).map((one) => {
    if (typeof one !== 'string' && typeof one !== 'number')
      throw wrong(path, 'must have only strings or numbers in anything-but');
    return (value) => value === one;
  });
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [value];
}

function wrong(path: string, what: string): TypeError {
  return new TypeError(`${path} ${what}`);
}
