// Whether an item is what a line asks for. The page looks itself at what DynamoDB cannot filter by.
import type { AttributeValue, Item } from '../../../backend/backend.js';
import { kvValue } from '../../../data/kv.js';
import { compareValues } from '../../../data/order.js';
import { type TableDescription, valueIn } from '../../../data/table.js';
import { type Clause, isGroup, type Word } from './clauses.js';
import { foundIn } from './found.js';
import { comparesKvNumbers, pathOf, readingsOf } from './values.js';

/** True if all conditions hold, and each word is in some text of the item, in capitals or not. */
export function fits(
  table: TableDescription,
  item: Item,
  conditions: readonly Clause[],
  words: readonly Word[],
  known: ReadonlySet<string>,
): boolean {
  if (!conditions.every((condition) => holds(table, item, condition, known))) return false;
  return words.every(({ word }) => foundIn(item, word).length > 0);
}

function holds(table: TableDescription, item: Item, condition: Clause, known: ReadonlySet<string>): boolean {
  if (isGroup(condition)) {
    const results = condition.operands.map((operand) => holds(table, item, operand, known));
    return condition.join === 'OR' ? results.includes(true) : !results.includes(condition.join === 'NOT');
  }
  const { operator } = condition;
  const value = comparesKvNumbers(condition) ? kvValue(item) : at(item, pathOf(condition.name, known));
  if (operator === 'exists') return value !== undefined;
  if (operator === 'not exists') return value === undefined;
  const readings = readingsOf(table, condition);
  if (operator === '<>') return readings.every(([wanted]) => value === undefined || compareValues(value, wanted) !== 0);
  if (operator === 'not contains') return readings.every(([wanted]) => !contains(value, wanted));
  if (value === undefined) return false;
  return readings.some((wanted) => {
    if (operator === 'in') return wanted.some((one) => compareValues(value, one) === 0);
    const [first, second] = wanted;
    if (first === undefined) return false;
    if (operator === 'contains') return contains(value, first);
    if (operator === 'begins_with') return String(value['S'] ?? value['B'] ?? '').startsWith(String(first['S'] ?? first['B']));
    if (Object.keys(first)[0] !== Object.keys(value)[0]) return false;
    const order = compareValues(value, first);
    if (operator === 'between') return order >= 0 && compareValues(value, second) <= 0;
    return (
      { '=': order === 0, '<': order < 0, '<=': order <= 0, '>': order > 0, '>=': order >= 0 }[operator as string] ?? false
    );
  });
}

function at(item: Item, path: readonly (string | number)[]): AttributeValue | undefined {
  let value: AttributeValue | undefined = { M: item };
  for (const part of path) {
    if (typeof part === 'number') value = (value?.['L'] as AttributeValue[] | undefined)?.[part];
    else value = value?.['M'] === undefined ? undefined : valueIn(value['M'] as Item, part);
  }
  return value;
}

/** As `contains` has it: a part of a text, or a member of a set or a list. */
function contains(value: AttributeValue | undefined, wanted: AttributeValue | undefined): boolean {
  const [type = '', content] = Object.entries(value ?? {})[0] ?? [];
  const [wantedType = '', part] = Object.entries(wanted ?? {})[0] ?? [];
  if (type === 'S') return wantedType === 'S' && String(content).includes(String(part));
  if (type === 'L') return (content as AttributeValue[]).some((member) => compareValues(member, wanted) === 0);
  if (type !== `${wantedType}S`) return false;
  return (content as string[]).some((member) => compareValues({ [wantedType]: member }, wanted) === 0);
}
