import type { AttributeValue, Item } from '../../../backend/backend.js';
import { type KeyElement, keyNamesOf, type TableDescription, valueIn } from '../../../data/table.js';
import { scoreOf } from '../ask/pages.js';
import type { Attribute, Attributes } from '../attributes.js';

export interface Column {
  readonly name: string;
  /** Its heading, if that is not the attribute's name. */
  readonly label?: string;
  /** Its size as a CSS grid track, if that is not `width`. */
  readonly track?: string;
  /** Its value, if that is not the attribute. */
  readonly read?: (item: Item) => AttributeValue | undefined;
  /** What its cells show in place of the value. */
  readonly show?: (item: Item) => Shown;
  /** True for the distance that a search of vectors answers, which is no attribute. */
  readonly isScore?: boolean;
  /** Set for the column that lists these attributes of each item, with their names. */
  readonly summarized?: readonly string[];
  /** True for a partition key by which the rows are grouped. */
  readonly isGrouping?: boolean;
  /** The type that most of its values have. */
  readonly type: string | undefined;
  /** Its place in the table's key; -1 for an attribute that is no key. */
  readonly key: number;
  /** True for the last one of the columns that stay while the others scroll. */
  readonly isEdge: boolean;
  readonly width: number;
  /** Digits behind the point in its longest fraction, -1 where there is none. */
  readonly places: number;
}

export interface Shown {
  readonly text: string;
  readonly warning?: string | undefined;
}

export type Choices = readonly {
  readonly attribute: Attribute;
  readonly label?: string | undefined;
  readonly isShown: boolean;
  /** True if it is hidden by default, because only the store uses it. */
  readonly isInternal?: boolean;
}[];

/** Which columns a person wants to see or not to see. */
export type Wishes = Readonly<Record<string, boolean>>;

export const CHOICE_WIDTH = 34;
/** Columns that are shown without being asked for. */
const MOST = 40;
const NARROWEST = 64;
const WIDEST = 236;
const LETTER = 7.1;
const DIGIT = 8.2;
/** What a head has beside its name: the type, and room for an arrow. */
const HEAD = 66;
/** Room for the number of items in a collection. */
const COUNT_WIDTH = 36;
/** Keys such as `ORDER#2024` are in capitals, which are wider by this factor. */
const CAPITALS = 1.25;
const SUMMARY_WIDTH = 720;
/** The sign of a key. */
const KEY = 18;

/** The attributes that could be columns, each with whether it is shown. Keys always are. */
export function choicesOf(
  table: TableDescription,
  attributes: Attributes,
  names: ReadonlySet<string>,
  wishes: Wishes,
): Choices {
  const keys = keyNamesOf(table);
  return attributes.all
    .filter(({ name }) => !keys.includes(name) && names.has(name))
    .map((attribute, at) => ({
      attribute,
      isShown: Object.hasOwn(wishes, attribute.name) ? wishes[attribute.name] === true : at < MOST,
    }));
}

/** How many columns stay while the others scroll. */
export function fixedIn(columns: readonly Column[]): number {
  return columns.findIndex(({ isEdge }) => isEdge) + 1;
}

/** The columns of items that have these attributes: keys first, which stay while the others scroll. */
export function columnsOf(
  table: TableDescription,
  attributes: Attributes,
  names: ReadonlySet<string>,
  wishes: Wishes,
): readonly Column[] {
  const keys = keyNamesOf(table).map((name, at, { length }) => columnOf(attributes.of(name), at, at === length - 1));
  const others = choicesOf(table, attributes, names, wishes).filter(({ isShown }) => isShown);
  return [...keys, ...others.map(({ attribute }) => columnOf(attribute, -1, false))];
}

/**
 * The columns of rows that are grouped by the partition key of `schema`. The entities of a single-table design share few attributes, so one column
 * lists all but the keys.
 */
export function groupedColumnsOf(
  all: readonly Column[],
  schema: readonly KeyElement[],
  attributes: Attributes,
): readonly Column[] {
  const leading = schema.map(({ AttributeName, KeyType }, at) => {
    const plain = columnOf(attributes.of(AttributeName), at, at === schema.length - 1);
    const column = { ...plain, width: Math.round(plain.width * CAPITALS) };
    return KeyType === 'HASH' ? { ...column, isGrouping: true, width: column.width + (at === 0 ? COUNT_WIDTH : 0) } : column;
  });
  const others = all.filter(({ name }) => !leading.some((key) => key.name === name));
  const keys = others.filter(({ key }) => key !== -1).map((column) => ({ ...column, isEdge: false }));
  const summarized = others.filter(({ key }) => key === -1).map(({ name }) => name);
  return [
    ...leading,
    ...keys,
    { name: 'Attributes', summarized, type: undefined, key: -1, isEdge: false, width: SUMMARY_WIDTH, places: -1 },
  ];
}

export const SCORE: Column = { name: 'Score', isScore: true, type: 'N', key: -1, isEdge: false, width: 110, places: -1 };
/** Digits behind the point: what follows them says nothing. */
const SCORE_DIGITS = 5;

/** What an item has in a column. */
export function valueAt(item: Item, { name, isScore, summarized, read }: Column): AttributeValue | undefined {
  if (read !== undefined) return read(item);
  if (summarized !== undefined)
    return { M: Object.fromEntries(Object.entries(item).filter(([one]) => summarized.includes(one))) };
  const score = isScore ? scoreOf(item) : undefined;
  return score === undefined ? valueIn(item, name) : { N: score.toFixed(SCORE_DIGITS) };
}

export function columnOf({ name, type, places, length }: Attribute, key: number, isEdge: boolean, widest = WIDEST): Column {
  const head = name.length * LETTER + HEAD + (key === -1 ? 0 : KEY);
  const width = Math.max(NARROWEST, head, length * (type === 'N' ? DIGIT : LETTER) + 24);
  return { name, type, key, isEdge, places, width: Math.round(Math.min(widest, width)) };
}
