// In a key-value store's table, a query uses the grid's names. This translates them to conditions on the stored attributes.
import { formatDoc, groupOf, isKvTable, KV_ATTRIBUTES } from '../../../data/kv.js';
import { isNumber } from '../../../data/order.js';
import type { TableDescription } from '../../../data/table.js';
import { parseTime, TIME_EXAMPLES } from '../../../data/time.js';
import { type Clause, type Condition, isGroup, type Misspelling, type Written } from './clauses.js';
import { type Line, read } from './terms.js';

/** Reads a query of any table. `known` are its attributes. */
export function readLine(table: TableDescription, text: string, known: ReadonlySet<string>): Line {
  if (!isKvTable(table)) return read(text, known);
  const line = read(text, new Set([...known, ...KV_ATTRIBUTES.keys()]));
  const misspellings = [...line.misspellings];
  const translate = (clause: Clause): Clause =>
    isGroup(clause) ? { ...clause, operands: clause.operands.map(translate) } : storedClause(clause, misspellings);
  const clauses = [...partitionOf(line.conditions), ...line.conditions, ...line.groups].map(translate);
  return {
    conditions: clauses.filter((clause): clause is Condition => !isGroup(clause)),
    groups: clauses.filter(isGroup),
    words: line.words,
    misspellings,
  };
}

/** The condition on `pk` that a key or a prefix implies. It turns a scan into a GetItem or a Query, and has no place in the text. */
function partitionOf(conditions: readonly Condition[]): readonly Condition[] {
  if (conditions.some(({ name }) => name === 'pk')) return [];
  for (const { name, operator, values } of conditions) {
    const key = (name === 'key' && values[0]?.text) || '';
    const pk = operator === '=' ? (groupOf(key) ?? key) : operator === 'begins_with' && groupOf(key);
    if (pk) return [{ name: 'pk', operator: '=', values: [{ text: pk, isQuoted: true }], from: 0, to: 0 }];
  }
  return [];
}

function storedClause(condition: Condition, misspellings: Misspelling[]): Clause {
  const { name: label, from, to } = condition;
  if (/^value[.[]/.test(label))
    misspellings.push({ from, to, advice: 'A value is stored as JSON text, so it has no paths. Use value contains …' });
  const name = KV_ATTRIBUTES.get(label);
  if (name === undefined) return condition;
  const stored = { ...condition, name, label };
  if (label === 'value') return valueClause(stored);
  if (label === 'key') return stored;
  const times = condition.values.map(({ text }) => parseTime(text));
  if (times.some(Number.isNaN)) misspellings.push({ from, to, advice: `expiry requires a time, such as ${TIME_EXAMPLES}` });
  return { ...stored, values: times.map((ms) => ({ text: String(ms), isQuoted: false })), isNumeric: true };
}

/** A value is in `val`, or else as JSON in `doc`. */
function valueClause(onVal: Condition): Clause {
  const not = (operator: Condition['operator']): Clause => ({ join: 'NOT', operands: [valueClause({ ...onVal, operator })] });
  const orDoc = (values: readonly Written[]): Clause => ({ join: 'OR', operands: [onVal, { ...onVal, name: 'doc', values }] });
  switch (onVal.operator) {
    case '<>':
      return not('=');
    case 'not contains':
      return not('contains');
    case 'not exists':
      return not('exists');
    case '=':
    case 'in':
      return orDoc(onVal.values.map((value) => ({ text: docOf(value), isQuoted: true })));
    case 'begins_with':
    case 'contains':
    case 'exists':
      return orDoc(onVal.values);
    default:
      return { ...onVal, isNumeric: onVal.values.every(({ text, isQuoted }) => !isQuoted && isNumber(text)) };
  }
}

/** An object or an array needs quotes if it contains spaces. Any other quoted value is a string. */
function docOf({ text, isQuoted }: Written): string {
  if (isQuoted && !/^[{[]/.test(text)) return JSON.stringify(text);
  return isNumber(text) ? String(Number(text)) : formatDoc(text, 'compact');
}
