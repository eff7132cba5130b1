// What could come next in the line: attributes, then operators, then values that items have.
import type { AttributeValue } from '../../../backend/backend.js';
import { TYPES, type Type } from '../../../data/faults.js';
import { isKvTable } from '../../../data/kv.js';
import { visible } from '../../../data/plain-json.js';
import { indexesOf, type TableDescription } from '../../../data/table.js';
import type { Attribute, Attributes } from '../attributes.js';
import { written } from './terms.js';

export interface Hint {
  /** What is put into the line, in place of what stands there from `from` on. */
  readonly text: string;
  readonly from: number;
  /** What it means. */
  readonly meaning: string;
}

const OPERATORS: readonly (readonly [text: string, meaning: string])[] = [
  ['=', 'equal to'],
  ['<>', 'not equal to'],
  ['<', 'less than'],
  ['<=', 'less than or equal to'],
  ['>', 'greater than'],
  ['>=', 'greater than or equal to'],
  ['between', 'between 1990 and 1999'],
  ['in', 'in (a, b)'],
  ['begins_with', 'string prefix'],
  ['contains', 'substring, or set or list element'],
  ['exists', 'attribute exists'],
  ['not exists', 'attribute does not exist'],
];
const KV_MEANINGS = new Map([
  ['value', 'any type'],
  ['expiry', 'date, such as 2030-01-31'],
]);
const MOST = 9;

const TEXT = String.raw`"[^"]*"?|'[^']*'?|[^\s"'()=<>!~^*,]*`;
const BEFORE_VALUE = new RegExp(
  String.raw`("[^"]+"|[^\s"'()=<>!~^*,]+)\s*(?:(?:<=|>=|<>|!=|\^=|=|<|>|~)\s*|\s(?:begins_with|contains|in|between)\s+(?:\((?:[^()]*,)?\s*)?)(${TEXT})$`,
  'i',
);
const BEFORE_OPERATOR = /(?:^|\s)("[^"]+"|[^\s"'()=<>!~^*,]+)\s+(not|not e\w*|[a-z_]*|[<>=!]*)$/i;

/** The hints for a line that is written up to here. */
export function hintsFor(before: string, table: TableDescription, attributes: Attributes): readonly Hint[] {
  const [, owner = '', value] = BEFORE_VALUE.exec(before) ?? [];
  const valued = attributes.get(written(owner).text);
  if (valued !== undefined && value !== undefined) return valuesFor(valued, value, before.length - value.length);
  const [, name = '', operator = ''] = BEFORE_OPERATOR.exec(before) ?? [];
  const from = before.length - operator.length;
  const operators = attributes.get(written(name).text) === undefined ? [] : operatorsFor(operator, from);
  const part = /[^\s"'(),]*$/.exec(before)?.[0] ?? '';
  const isAfterCondition = operators.length > 0 && operator === '';
  const start = before.length - part.length;
  const others = isAfterCondition ? [] : [...attributesFor(part, start, table, attributes), ...nearFor(part, start, table)];
  return [...operators, ...others];
}

/** A search of vectors, where there is an index for it. */
function nearFor(part: string, from: number, table: TableDescription): readonly Hint[] {
  const [index] = table.VectorIndexes ?? [];
  if (index === undefined || !'near'.startsWith(part.toLowerCase())) return [];
  return [{ text: 'near [', from, meaning: `vector search on ${index.IndexName}, ${index.Dimensions} dimensions` }];
}

function operatorsFor(part: string, from: number): readonly Hint[] {
  return OPERATORS.filter(([text]) => text.startsWith(part.toLowerCase()) && text !== part).map(([text, meaning]) => ({
    text: `${text} `,
    from,
    meaning,
  }));
}

function attributesFor(part: string, from: number, table: TableDescription, attributes: Attributes): readonly Hint[] {
  const wanted = part.toLowerCase();
  return attributes.inQueries
    .filter(({ name }) => name.toLowerCase().startsWith(wanted) && name !== part)
    .slice(0, MOST)
    .map((attribute) => ({ text: `${quoted(attribute.name)} `, from, meaning: roleOf(attribute, table) }));
}

/** The part that an attribute has in keys, or its type. */
function roleOf({ name, type = '' }: Attribute, table: TableDescription): string {
  const roles = [{ KeySchema: table.KeySchema, IndexName: '' }, ...indexesOf(table)].flatMap(({ KeySchema, IndexName }) =>
    KeySchema.filter(({ AttributeName }) => AttributeName === name).map(({ KeyType }) => {
      const key = KeyType === 'HASH' ? 'partition key' : 'sort key';
      return IndexName === '' ? key : `${key} of ${IndexName}`;
    }),
  );
  return roles[0] ?? (isKvTable(table) ? KV_MEANINGS.get(name) : undefined) ?? TYPES[type as Type] ?? type;
}

function valuesFor(attribute: Attribute, value: string, from: number): readonly Hint[] {
  const part = written(value).text.toLowerCase();
  const found = [...attribute.values].filter(([text]) => text.toLowerCase().includes(part) && text !== value);
  const isFirst = (text: string) => Number(!text.toLowerCase().startsWith(part));
  return found
    .sort(([a], [b]) => isFirst(a) - isFirst(b) || a.localeCompare(b, 'en', { numeric: true }))
    .slice(0, MOST)
    .map(([text, typed]) => ({ text: `${valueText(text, typed)} `, from, meaning: '' }));
}

/** A value as it is to be written, so that a text of digits stays a text. */
function valueText(text: string, value: AttributeValue): string {
  return value['N'] === undefined && /^[-+.\d]|^(true|false|null)$/.test(text) ? marked(text) : quoted(text);
}

function quoted(text: string): string {
  return /^[^\s"'()=<>!~^*,[]+$/.test(text) && visible(text) === text ? text : marked(text);
}

function marked(text: string): string {
  return `"${text.replace(/["\\]/g, String.raw`\$&`)}"`;
}
