// Copies tables one after another: first the table as it is in the source, then its items, page by page.
import { createReadStream } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Item } from '../formats/item.js';
import { readItems } from '../formats/read-items.js';
import { createTable, definitionAt } from '../template/create.js';
import { BatchWriter } from './batch-writer.js';
import { backOff, type Document, type Region, ServiceError } from './client.js';
import type { CopyState, TableState } from './copy-state.js';
import { comparesNames, type Filter } from './filter.js';
import { Progress } from './progress.js';
import type { Budget } from './rate-limiter.js';
import { keysOf } from './target.js';
import { count, UsageError } from './usage.js';

/** What is copied of each table, and how. */
export interface Part {
  readonly limit: number;
  readonly filter: Filter | undefined;
  readonly keys: string | undefined;
  readonly segments: number;
  readonly budget: Budget;
}

/** The copy was told to stop. */
export class Interrupted extends Error {}

export class TableCopy {
  private readonly stopping = new AbortController();

  constructor(
    private readonly source: Region,
    private readonly target: Region,
    private readonly part: Part,
    private readonly state: CopyState,
  ) {}

  /** Ends the copy after the pages that are under way. */
  stop(): void {
    this.stopping.abort();
  }

  /** The tables of the source that are meant. */
  async find(wanted: readonly string[]): Promise<string[]> {
    const names: string[] = [];
    let start: unknown;
    do {
      const page = await this.source.call('ListTables', { ExclusiveStartTableName: start });
      names.push(...(page['TableNames'] as string[]));
      start = page['LastEvaluatedTableName'];
    } while (start !== undefined);
    const there = names.length === 0 ? 'available: none' : `available: ${names.join(', ')}`;
    if (wanted.length === 0) throw new UsageError(`Specify the tables to copy; ${there}`);
    const found = wanted.flatMap((name) => {
      // Only the star means something else than itself.
      const text = name.replaceAll(/[\\^$.+?()[\]{}|]/g, '\\$&').replaceAll('*', '.*');
      const pattern = new RegExp(`^${text}$`);
      const matching = names.filter((candidate) => pattern.test(candidate));
      if (matching.length === 0) throw new Error(`The source has no table ${name}; ${there}`);
      return matching;
    });
    return [...new Set(found)];
  }

  async table(name: string): Promise<void> {
    const description = (await this.source.call('DescribeTable', { TableName: name }))['Table'] as Document;
    await this.create(name, String(description['TableArn']));
    // Whoever goes on after a crash finds the table with all its settings.
    await this.state.flush();
    const made = (await this.target.call('DescribeTable', { TableName: name }))['Table'] as Document;
    const id = String(made['TableId']);
    let state = this.state.tables[name];
    if (state === undefined || state.id !== id) {
      state = { id, copied: 0, isDone: false, segments: Array.from({ length: this.part.segments }, () => null) };
      this.state.tables[name] = state;
    } else if (!state.isDone) console.log(`${name}: resuming after ${count(state.copied)}`);
    const progress = new Progress(name);
    const total = Math.min(Number(description['ItemCount']), this.part.limit);
    const shown = (): void => progress.show(state.copied, total === 0 ? undefined : state.copied / total);
    try {
      if (this.part.keys !== undefined) await this.items(name, description, this.part.keys, state, shown);
      else if (!state.isDone) {
        await Promise.all(state.segments.map((_, segment) => this.segment(name, description, segment, state, shown)));
      }
    } finally {
      progress.end();
    }
    state.isDone = true;
    console.log(`${name}: ${count(state.copied)} copied`);
    if (state.copied === 0 && comparesNames(this.part.filter)) {
      console.error(`${name}: --filter compares two attributes. Quote string values: status = 'new'`);
    }
  }

  /** Makes the table as it is in the source, unless it is there. */
  private async create(name: string, ResourceArn: string): Promise<void> {
    const definition = (await definitionAt((operation, input) => this.setting(operation, input), name))!;
    const create = { ...definition.create, Tags: await this.tags(ResourceArn) };
    const call = (operation: string, input: object): Promise<Document> => this.target.call(operation, input);
    const made = await createTable({ call, wait: () => sleep(200) }, { ...definition, create });
    const key = made.differences.find((difference) => difference.startsWith('key'));
    if (key !== undefined)
      throw new Error(`${name} already exists with a different key: ${key.replace('in the template', 'in the source')}`);
    for (const difference of made.differences) {
      console.error(`${name} already exists and keeps its settings: ${difference.replace('in the template', 'in the source')}`);
    }
  }

  /** Asks for a setting of a table. Many may read tables and not their tags, and other databases have none. */
  private async setting(operation: string, input: object): Promise<Document> {
    try {
      return await this.source.call(operation, input);
    } catch (error) {
      if (operation === 'DescribeTable' || !(error instanceof ServiceError) || error.isTransient) throw error;
      return {};
    }
  }

  private async tags(ResourceArn: string): Promise<{ Key: string; Value: string }[] | undefined> {
    const tags: { Key: string; Value: string }[] = [];
    let NextToken: unknown;
    do {
      const page = await this.setting('ListTagsOfResource', { ResourceArn, NextToken });
      tags.push(...((page['Tags'] ?? []) as typeof tags));
      ({ NextToken } = page);
    } while (NextToken !== undefined);
    // AWS's own tags cannot be set.
    const own = tags.filter(({ Key }) => !Key.startsWith('aws:'));
    return own.length === 0 ? undefined : own;
  }

  /** Copies one of the parts into which the source divides a table. */
  private async segment(name: string, table: Document, segment: number, state: TableState, shown: () => void): Promise<void> {
    const { limit, filter, budget } = this.part;
    const writer = new BatchWriter(this.target, name, keysOf(table).keys);
    while (state.segments[segment] !== 'done') {
      const most = await budget.page(this.stopping.signal);
      if (this.stopping.signal.aborted) throw new Interrupted();
      const left = limit - state.copied;
      const pageMax = Math.min(most ?? Number.POSITIVE_INFINITY, filter === undefined ? left : Number.POSITIVE_INFINITY);
      const page = await this.source.call('Scan', {
        TableName: name,
        ...filter,
        Limit: Number.isFinite(pageMax) ? pageMax : undefined,
        ExclusiveStartKey: state.segments[segment] ?? undefined,
        ...(state.segments.length === 1 ? {} : { Segment: segment, TotalSegments: state.segments.length }),
        ReturnConsumedCapacity: 'TOTAL',
      });
      const items = (page['Items'] as Item[]).slice(0, left);
      budget.spend(unitsOf(page['ConsumedCapacity']), Number(page['ScannedCount']));
      await writer.write(items);
      await writer.flush();
      state.copied += items.length;
      state.segments[segment] = state.copied >= limit ? 'done' : (page['LastEvaluatedKey'] ?? 'done');
      shown();
      await this.state.note();
    }
  }

  /** Copies the items whose keys are in a file. */
  private async items(name: string, table: Document, file: string, state: TableState, shown: () => void): Promise<void> {
    const keys = keysOf(table);
    const writer = new BatchWriter(this.target, name, keys.keys);
    const wanted = new Map<string, Document>();
    for await (const found of readItems(createReadStream(file), keys)) {
      for (const { item } of found) {
        const key = Object.fromEntries(keys.keys.map((attribute) => [attribute, item[attribute]]));
        wanted.set(JSON.stringify(key), key);
      }
    }
    const all = [...wanted.values()];
    for (let at = 0; at < all.length; at += KEYS_MAX) {
      let requests: unknown = { [name]: { Keys: all.slice(at, at + KEYS_MAX) } };
      for (let attempt = 1; requests !== undefined; attempt += 1) {
        await this.part.budget.page(this.stopping.signal);
        if (this.stopping.signal.aborted) throw new Interrupted();
        const answer = await this.source.call('BatchGetItem', { RequestItems: requests, ReturnConsumedCapacity: 'TOTAL' });
        const items = (answer['Responses'] as Record<string, Item[]>)[name] ?? [];
        const [capacity] = (answer['ConsumedCapacity'] ?? []) as unknown[];
        this.part.budget.spend(unitsOf(capacity), items.length);
        await writer.write(items);
        state.copied += items.length;
        shown();
        const left = (answer['UnprocessedKeys'] ?? {}) as Document;
        requests = Object.keys(left).length === 0 ? undefined : left;
        if (requests !== undefined) await backOff(attempt);
      }
    }
    await writer.flush();
    const missing = all.length - state.copied;
    if (missing > 0) console.error(`${name}: the source has no items for ${count(missing, 'key')}`);
  }
}

/** What BatchGetItem takes. */
const KEYS_MAX = 100;

function unitsOf(capacity: unknown): number {
  return Number((capacity as { CapacityUnits?: number } | undefined)?.CapacityUnits ?? 0);
}
