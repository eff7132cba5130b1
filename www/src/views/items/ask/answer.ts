// One question that was asked of a table, with its plan and the rows that it has brought.
import { computed, signal } from '@preact/signals';
import type { Document, Item } from '../../../backend/backend.js';
import { isSameItem } from '../../../data/changes.js';
import { isKvTable, kvValue } from '../../../data/kv.js';
import { compareValues } from '../../../data/order.js';
import { type KeyElement, type TableDescription, valueIn } from '../../../data/table.js';
import type { Change } from '../../../state/changes.js';
import { backend } from '../../../state/connection.js';
import { isMetered } from '../../../state/target.js';
import type { Attributes } from '../attributes.js';
import { collectionsOf } from '../grid/collections.js';
import { idOf } from '../grid/id.js';
import { fits } from './fits.js';
import { readLine } from './kv-line.js';
import { FIRST_LIMIT, pagesOf, type Question } from './pages.js';
import { type Plan, planOf } from './plan.js';
import { Reading } from './reading.js';
import { readRange, refreshLimit } from './refresh.js';
import { requestOf } from './request.js';
import { kindOfStatement } from './statement.js';
import { unsupportedReason } from './statement-support.js';

/** What stands in the address. */
export interface Asked {
  readonly line: string;
  /** An index, or nothing for the best one. */
  readonly via: string;
  /** An attribute, with `-` before it where the largest comes first. */
  readonly sort: string;
  /** True if a person has just asked. What only stands in an address changes nothing. */
  readonly isMeant: boolean;
}

/** Rows that are read before anybody scrolls. */
const SCREEN = 60;
/** On a metered endpoint, a filter or a sort reads so many pages of up to 1 MB, and then waits for Continue. */
const METERED_PAGES = 3;

export class Answer {
  readonly asked: Asked;
  /** Undefined for a statement, which plans itself. */
  readonly plan: Plan | undefined;
  readonly operation: string;
  readonly request: Document;
  /** True for a statement that changes something. */
  readonly isWrite: boolean;
  readonly reading: Reading;
  /** Why it is not even sent. */
  readonly #advice: string | undefined;
  /** The names of the attributes that the rows have. */
  readonly names = signal<ReadonlySet<string>>(new Set());
  /** The attribute that the rows come sorted by, if there is one. */
  readonly order: string | undefined;
  /** True if the rows must all be there before they are in order. */
  readonly isSortedHere: boolean;
  readonly rows = computed(() =>
    this.isSortedHere ? sorted(this.#table, this.reading.rows.value, this.asked.sort) : this.reading.rows.value,
  );
  /** True if the table has changed since the rows were read. */
  readonly isStale = signal(false);
  /** The ids of the items that the console has added. They stay at the top, wherever they belong. */
  readonly #pinned = new Set<string>();
  readonly #question: Question;
  readonly #region = backend.peek();
  readonly #table: TableDescription;
  readonly #attributes: Attributes;

  constructor(table: TableDescription, attributes: Attributes, asked: Asked) {
    this.#table = table;
    this.#attributes = attributes;
    this.asked = asked;
    const by = asked.sort.replace(/^-/, '');
    const statement = kindOfStatement(asked.line);
    if (statement === undefined) {
      const known = attributes.names;
      const line = readLine(table, asked.line, known);
      this.plan = planOf(table, line, asked.via);
      this.#advice = line.misspellings[0]?.advice ?? this.plan.advice;
      this.order = orderOf(this.plan);
      this.isSortedHere = by !== '' && by !== this.order;
      this.operation = this.plan.operation;
      this.request = requestOf(this.plan, known, this.isDescending);
    } else {
      this.isSortedHere = by !== '';
      this.operation = 'ExecuteStatement';
      this.request = { Statement: asked.line };
      this.#advice = unsupportedReason(statement);
      if (statement === 'write' && !asked.isMeant)
        this.#advice ??= 'This statement modifies the table. Press Enter in the query field to run it.';
    }
    this.isWrite = statement === 'write';
    this.#question = { operation: this.operation, request: this.request, isWrite: this.isWrite, pick: this.#pick };
    this.reading = new Reading(pagesOf(this.#question, this.#region), isMetered(this.#region) ? METERED_PAGES : undefined);
  }

  /** The key schema by whose partition key the rows can be grouped. A statement's rows may lack the keys, and a vector search is ordered by distance. */
  get grouping(): readonly KeyElement[] | undefined {
    return this.plan === undefined || this.operation === 'SearchVectors' ? undefined : schemaOf(this.plan);
  }

  /** Sorted rows in the order of the grid. */
  arranged(rows: readonly Item[], isGrouped: boolean): readonly Item[] {
    return isGrouped && this.grouping !== undefined ? collectionsOf(rows, this.grouping).rows : rows;
  }

  /** Everything that was asked for in the order of the grid, also what nobody has scrolled to. What changes something is not asked twice. */
  async *all(isGrouped: boolean): AsyncGenerator<readonly Item[]> {
    if (this.isWrite) return yield this.rows.peek();
    const unsorted: (readonly Item[])[] = [];
    for await (const { items } of pagesOf(this.#question, this.#region)) {
      if (this.isSortedHere) unsorted.push(items);
      // An empty page lets the caller stop. DynamoDB's own order keeps each item collection together.
      yield this.isSortedHere ? [] : items;
    }
    if (this.isSortedHere) yield this.arranged(sorted(this.#table, unsorted.flat(), this.asked.sort), isGrouped);
  }

  /** True if it is the same question as another one, asked again. */
  isLike(other: Answer | undefined): boolean {
    const { line, via, sort } = this.asked;
    return other?.asked.line === line && other.asked.via === via && other.asked.sort === sort;
  }

  /** Reads as many rows as are to be seen at first, and at least so many. */
  begin(rows = 0): void {
    if (this.#advice !== undefined) this.reading.refuse(new Error(this.#advice));
    else void this.reading.want(this.isSortedHere ? Number.POSITIVE_INFINITY : Math.max(rows, SCREEN));
  }

  /** True if a query reads in descending order. */
  get isDescending(): boolean {
    return !this.isSortedHere && this.asked.sort.startsWith('-');
  }

  get canRefresh(): boolean {
    return this.reading.state.peek() !== 'stopped' && this.reading.read.peek() < refreshLimit(this.plan);
  }

  /** Reads the loaded range again. It is `overtaken` if more rows were loaded or written meanwhile. */
  async refresh(): Promise<'done' | 'overtaken' | 'failed'> {
    const { plan, reading } = this;
    if (plan === undefined || this.#region === undefined) return 'failed';
    const [before, read, state] = [reading.rows.peek(), reading.read.peek(), reading.state.peek()];
    const known = this.#attributes.names;
    const wanted = this.isSortedHere
      ? Number.POSITIVE_INFINITY
      : state === 'done'
        ? read + FIRST_LIMIT
        : Math.max(FIRST_LIMIT, read - this.#pinned.size);
    const limit = Math.max(1, Math.min(wanted, refreshLimit(plan)));
    const range = await readRange(this.#region, plan, known, this.isDescending, limit).catch(() => undefined);
    if (reading.rows.peek() !== before || reading.read.peek() !== read || reading.state.peek() !== state) return 'overtaken';
    if (range === undefined || (this.isSortedHere && range.next !== undefined)) return 'failed';

    const id = (item: Item) => idOf(this.#table, item);
    const inRange = new Set(range.items.map(id));
    const old = new Map(before.map((item) => [id(item), item]));
    const matching = range.items.filter((item) => fits(this.#table, item, [...plan.filters, ...plan.rest], plan.words, known));
    // An unchanged item keeps its identity, so that its row is not drawn again.
    const rows = matching.map((item) => {
      const previous = old.get(id(item));
      return previous !== undefined && isSameItem(previous, item) ? previous : item;
    });
    const isPinned = (item: Item) => this.#pinned.has(id(item));
    const beyond = range.next === undefined ? [] : before.filter((item) => isPinned(item) && !inRange.has(id(item)));
    this.#learn(rows.filter((item) => item !== old.get(id(item))));
    const pages = range.next && pagesOf(this.#question, this.#region, range.next, range.items.length);
    reading.replace(
      [...beyond, ...rows.filter(isPinned), ...rows.filter((item) => !isPinned(item))],
      range.items.length + beyond.length,
      pages,
    );
    return 'done';
  }

  /** Shows what the console itself has written meanwhile. */
  take(made: readonly Change[]): void {
    const id = (item: Item) => idOf(this.#table, item);
    const changed = new Map(made.map((change) => [id(change.key), change]));
    const kept = this.reading.rows.peek().flatMap((row) => {
      const change = changed.get(id(row));
      changed.delete(id(row));
      if (change === undefined) return [row];
      return change.item === undefined ? [] : [change.item];
    });
    const isAsked = (item: Item) => {
      const { plan } = this;
      const conditions = plan === undefined ? undefined : [...plan.keys, ...plan.filters, ...plan.rest];
      return conditions !== undefined && fits(this.#table, item, conditions, plan?.words ?? [], this.#attributes.names);
    };
    const added = [...changed.values()].flatMap(({ item }) => (item !== undefined && isAsked(item) ? [item] : []));
    for (const item of added) this.#pinned.add(id(item));
    this.#learn([...added, ...made.flatMap(({ item }) => (item === undefined ? [] : [item]))]);
    this.reading.follow([...added, ...kept]);
  }

  readonly #pick = (items: readonly Item[]): readonly Item[] => {
    const { plan } = this;
    const picked =
      plan === undefined || plan.rest.length + plan.words.length === 0
        ? items
        : items.filter((item) => fits(this.#table, item, plan.rest, plan.words, this.#attributes.names));
    if (picked.length < items.length) this.#attributes.learn(items.slice(0, 100));
    this.#learn(picked);
    return picked;
  };

  #learn(items: readonly Item[]): void {
    const found = this.#attributes.learn(items);
    const before = this.names.peek();
    if ([...found].some((name) => !before.has(name))) this.names.value = new Set([...before, ...found]);
  }
}

function schemaOf({ index, table }: Plan): readonly KeyElement[] {
  return index !== undefined && 'KeySchema' in index ? index.KeySchema : table.KeySchema;
}

/** The attribute that a query's items come sorted by. */
function orderOf(plan: Plan): string | undefined {
  if (plan.operation !== 'Query') return undefined;
  const fixed = new Set(plan.keys.filter(({ operator }) => operator === '=').map(({ name }) => name));
  return schemaOf(plan).find(({ KeyType, AttributeName }) => KeyType === 'RANGE' && !fixed.has(AttributeName))?.AttributeName;
}

/** Items by one attribute. Those without it are last in both directions. */
function sorted(table: TableDescription, items: readonly Item[], sort: string): readonly Item[] {
  const isDescending = sort.startsWith('-');
  const name = isDescending ? sort.slice(1) : sort;
  const read = isKvTable(table) && name === 'val' ? kvValue : (item: Item) => valueIn(item, name);
  return [...items].sort((a, b) => {
    const [x, y] = [read(a), read(b)];
    const order = compareValues(x, y);
    return isDescending && x !== undefined && y !== undefined ? -order : order;
  });
}
