// How a line is best read: one item, a query or a scan, and through which index.
import {
  type IndexDescription,
  indexesOf,
  keyNamesOf,
  type TableDescription,
  type VectorIndexDescription,
} from '../../../data/table.js';
import { type Clause, type Condition, conditionsIn, type Word } from './clauses.js';
import type { Line } from './terms.js';
import { comparesKvNumbers } from './values.js';

export interface Plan {
  readonly table: TableDescription;
  readonly operation: 'GetItem' | 'Query' | 'Scan' | 'SearchVectors';
  /** Undefined for the table itself. */
  readonly index: IndexDescription | VectorIndexDescription | undefined;
  /** What the service finds items by, and reads no others. */
  readonly keys: readonly Condition[];
  /** What the service looks at after reading. */
  readonly filters: readonly Clause[];
  /** What the page looks at itself: DynamoDB cannot filter a query by a key, nor look for a word in all attributes. */
  readonly rest: readonly Clause[];
  readonly words: readonly Word[];
  /** What the index leaves out, in words. */
  readonly lacks: string | undefined;
  /** An index that would read less, but leave something out. */
  readonly shortcut: { readonly index: string; readonly lacks: string } | undefined;
  /** What lacks before it can be asked. */
  readonly advice: string | undefined;
}

/** Operators that a sort key can be found by. */
const SORTABLE = new Set(['=', '<', '<=', '>', '>=', 'between', 'begins_with']);
/** Operators that hold for items without the attribute, too. */
const OPEN = new Set(['<>', 'not exists', 'not contains']);

interface Way {
  readonly index: IndexDescription | undefined;
  readonly keys: readonly Condition[];
  readonly lacks: string | undefined;
}

/** Plans a line. `via` is an index or the table, if a person has chosen one. */
export function planOf(table: TableDescription, line: Line, via: string | undefined): Plan {
  const nearest = nearestBy(table, line, via);
  if (nearest !== undefined) return nearest;
  const ways = [undefined, ...indexesOf(table).filter(({ IndexStatus = 'ACTIVE' }) => IndexStatus === 'ACTIVE')].map(
    (index): Way => {
      const schema = (index ?? table).KeySchema;
      return { index, keys: keysIn(schema, line.conditions), lacks: index && lackOf(table, index, line.conditions) };
    },
  );
  const best = [...ways].sort((a, b) => b.keys.length - a.keys.length);
  const chosen = ways.find(({ index }) => (index?.IndexName ?? table.TableName) === via);
  const complete = best.find(({ lacks }) => lacks === undefined);
  const way = chosen ?? complete ?? { index: undefined, keys: [], lacks: undefined };
  const others = [...line.conditions.filter((condition) => !way.keys.includes(condition)), ...line.groups];
  const isOne =
    way.index === undefined && way.keys.length === table.KeySchema.length && way.keys.every(({ operator }) => operator === '=');
  const operation = way.keys.length === 0 ? 'Scan' : isOne && others.length === 0 ? 'GetItem' : 'Query';
  const keyNames = new Set((way.index ?? table).KeySchema.map(({ AttributeName }) => AttributeName));
  const isFilter = (clause: Clause) =>
    !conditionsIn(clause).some(comparesKvNumbers) &&
    (operation === 'Scan' ||
      conditionsIn(clause).every(({ name }) => !keyNames.has(name) && isFilterable(table, way.index, name)));
  const better = way.keys.length === 0 && chosen === undefined ? best[0] : undefined;
  return {
    table,
    operation,
    index: way.index,
    keys: way.keys,
    filters: others.filter(isFilter),
    rest: others.filter((condition) => !isFilter(condition)),
    words: line.words,
    lacks: way.lacks,
    shortcut:
      better?.index !== undefined && better.keys.length > 0 && better.lacks !== undefined
        ? { index: better.index.IndexName, lacks: better.lacks }
        : undefined,
    advice: undefined,
  };
}

/** A query of an LSI can fetch attributes that are not projected, but DynamoDB rejects a filter on them. */
function isFilterable(table: TableDescription, index: IndexDescription | undefined, name: string): boolean {
  if (index === undefined || !table.LocalSecondaryIndexes?.includes(index)) return true;
  const { ProjectionType, NonKeyAttributes = [] } = index.Projection;
  return ProjectionType === 'ALL' || [...keyNamesOf(table), ...NonKeyAttributes].includes(name);
}

/** The conditions that a key is found by: all of the partition key, then the sort key as far as it goes. */
function keysIn(schema: IndexDescription['KeySchema'], conditions: readonly Condition[]): readonly Condition[] {
  const found: Condition[] = [];
  for (const { AttributeName, KeyType } of schema) {
    const own = conditions.filter(({ name, values }) => name === AttributeName && values.length > 0);
    const equal = own.find(({ operator }) => operator === '=');
    const other = KeyType === 'RANGE' ? own.find(({ operator }) => SORTABLE.has(operator)) : undefined;
    const condition = equal ?? other;
    if (condition === undefined) return KeyType === 'HASH' ? [] : found;
    found.push(condition);
    if (equal === undefined) return found;
  }
  return found;
}

/** What an index leaves out of an answer: items without its key, and attributes that it does not copy. */
function lackOf(table: TableDescription, index: IndexDescription, conditions: readonly Condition[]): string | undefined {
  const own = keyNamesOf(table);
  const isAsked = (key: string) => conditions.some(({ name, operator }) => name === key && !OPEN.has(operator));
  const missing = index.KeySchema.map(({ AttributeName }) => AttributeName).filter(
    (name) => !own.includes(name) && !isAsked(name),
  );
  const isLocal = table.LocalSecondaryIndexes?.some(({ IndexName }) => IndexName === index.IndexName);
  const lacks = [
    ...(missing.length === 0 ? [] : [`items without ${missing.join(' or ')}`]),
    // A local index fetches from the table what it has not copied.
    ...(index.Projection.ProjectionType === 'ALL' || isLocal ? [] : ['non-projected attributes']),
  ];
  return lacks.length === 0 ? undefined : lacks.join(' and ');
}

/** A search of a vector index, if a `near` asks for one, or a person has chosen one. */
function nearestBy(table: TableDescription, line: Line, via: string | undefined): Plan | undefined {
  const near = line.conditions.find(({ operator }) => operator === 'near');
  const indexes = table.VectorIndexes ?? [];
  const index =
    indexes.find(({ IndexName }) => IndexName === via) ??
    (near && (indexes.find(({ VectorAttribute }) => VectorAttribute.AttributeName === near.name) ?? indexes[0]));
  if (index === undefined) return undefined;
  const searched = new Set(index.SearchSchema?.map(({ AttributeName }) => AttributeName));
  const others = line.conditions.filter((condition) => condition !== near);
  return {
    table,
    operation: 'SearchVectors',
    index,
    keys: [...(near ? [near] : []), ...others.filter(({ name }) => searched.has(name))],
    filters: [],
    rest: [...others.filter(({ name }) => !searched.has(name)), ...line.groups],
    words: line.words,
    lacks: undefined,
    shortcut: undefined,
    advice: near === undefined ? `Enter a search vector with ${index.Dimensions} dimensions: near [0.1, 0.2, …]` : undefined,
  };
}
