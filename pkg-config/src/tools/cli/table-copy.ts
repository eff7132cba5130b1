// Copies tables sequentially: first the definition, then the items, page by page.
import { setTimeout as sleep } from 'node:timers/promises';
import { describeConflict } from '../../base/formats/conflict.js';
import { FileError } from '../../base/formats/file-error.js';
import type { Item } from '../../base/formats/item.js';
import { keyId } from '../../base/formats/item-equality.js';
import type { TableKeys } from '../../base/formats/reader.js';
import { visible } from '../../base/formats/visible.js';
import { createTable, definitionAt } from '../../database/template/create.js';
import { BatchWriter } from './batch-writer.js';
import { backOff, type Client, type Document, ServiceError } from './client.js';
import type { CopyState, TableState } from './copy-state.js';
import { keyOf, sampleTable } from './existing-items.js';
import { comparesNames, type Filter } from './filter.js';
import { readItemFile } from './input.js';
import { Progress } from './progress.js';
import type { RateLimiter } from './rate-limiter.js';
import { ConflictError, TableWriter, type WriteEntry } from './table-writer.js';
import { keysOf } from './target.js';
import { count, UsageError } from './usage.js';

export interface CopyOptions {
  readonly limit: number;
  readonly filter: Filter | undefined;
  /** The path of a file with the keys to copy. */
  readonly keys: string | undefined;
  readonly replaces: boolean;
  /** Whether the target holds nothing but this copy, on its way into a file. */
  readonly isStaged: boolean;
  readonly segments: number;
  readonly limiter: RateLimiter;
}

/** Thrown after `stop()`. */
export class InterruptedError extends Error {}

export class TableCopy {
  private readonly stopping = new AbortController();

  constructor(
    private readonly source: Client,
    private readonly target: Client,
    private readonly options: CopyOptions,
    private readonly state: CopyState,
  ) {}

  /** Ends the copy after the pages in flight. */
  stop(): void {
    this.stopping.abort();
  }

  /** Expands name patterns to the source's tables. */
  async resolveTables(patterns: readonly string[]): Promise<string[]> {
    const names: string[] = [];
    let start: unknown;
    do {
      const page = await this.source.call('ListTables', { ExclusiveStartTableName: start });
      names.push(...(page['TableNames'] as string[]));
      start = page['LastEvaluatedTableName'];
    } while (start !== undefined);
    const available = names.length === 0 ? 'available: none' : `available: ${names.join(', ')}`;
    if (patterns.length === 0) throw new UsageError(`Specify the tables to copy; ${available}`);
    const found = patterns.flatMap((name) => {
      // The asterisk is the only wildcard.
      const text = name.split('*').map(RegExp.escape).join('.*');
      const pattern = new RegExp(`^${text}$`);
      const matching = names.filter((candidate) => pattern.test(candidate));
      if (matching.length === 0) throw new Error(`The source has no table ${name}; ${available}`);
      return matching;
    });
    return [...new Set(found)];
  }

  async copyTable(name: string): Promise<void> {
    const description = (await this.source.call('DescribeTable', { TableName: name }))['Table'] as Document;
    await this.create(name, String(description['TableArn']));
    // A resumed copy must find the table with all its settings.
    await this.state.flush();
    const created = (await this.target.call('DescribeTable', { TableName: name }))['Table'] as Document;
    const id = String(created['TableId']);
    let state = this.state.tables[name];
    if (state === undefined || state.id !== id) {
      state = { id, copied: 0, isDone: false, segments: Array.from({ length: this.options.segments }, () => null) };
      this.state.tables[name] = state;
    } else if (!state.isDone) console.log(`${name}: resuming after ${count(state.copied)}`);
    const progress = new Progress(name);
    const total = Math.min(Number(description['ItemCount']), this.options.limit);
    const showProgress = (): void => progress.show(state.copied, total === 0 ? undefined : state.copied / total);
    const keys = keysOf(description);
    const writer = await this.createWriter(keys);
    try {
      if (this.options.keys !== undefined) await this.copyKeys(writer, keys, this.options.keys, state, showProgress);
      else if (!state.isDone) await this.copySegments(writer, name, state, showProgress);
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error;
      const conflict = visible(describeConflict(keys.keys, (error.entry as WriteEntry).item, error.names));
      throw new Error(`${name}: ${conflict}. The copy is incomplete. To overwrite such items and resume, add --replace`);
    } finally {
      progress.end();
    }
    state.isDone = true;
    console.log(`${name}: ${count(state.copied)} copied`);
    if (state.copied === 0 && comparesNames(this.options.filter)) {
      console.error(`${name}: --filter compares two attributes. Quote string values: status = 'new'`);
    }
  }

  private async createWriter(keys: TableKeys): Promise<TableWriter<WriteEntry>> {
    const { replaces, isStaged } = this.options;
    const { isEmpty: wasEmpty } = await sampleTable(this.target, keys.name!, 1);
    const renewsVersions = replaces && !isStaged && !wasEmpty;
    return new TableWriter(this.target, keys, { replaces: replaces || isStaged, wasEmpty, renewsVersions });
  }

  /** Creates the table with the source's definition, unless it exists. */
  private async create(name: string, ResourceArn: string): Promise<void> {
    const definition = (await definitionAt((operation, input) => this.readSetting(operation, input), name))!;
    const create = { ...definition.create, Tags: await this.readTags(ResourceArn) };
    const call = (operation: string, input: object): Promise<Document> => this.target.call(operation, input);
    const created = await createTable({ call, wait: () => sleep(200) }, { ...definition, create });
    const key = created.differences.find((difference) => difference.startsWith('key'));
    if (key !== undefined)
      throw new Error(`${name} already exists with a different key: ${key.replace('in the template', 'in the source')}`);
    for (const difference of created.differences) {
      console.error(`${name} already exists and keeps its settings: ${difference.replace('in the template', 'in the source')}`);
    }
  }

  /** Reads a table setting, ignoring permanent errors: the caller may lack the permission, and other implementations may lack the operation. */
  private async readSetting(operation: string, input: object): Promise<Document> {
    try {
      return await this.source.call(operation, input);
    } catch (error) {
      if (operation === 'DescribeTable' || !(error instanceof ServiceError) || error.isTransient) throw error;
      return {};
    }
  }

  private async readTags(ResourceArn: string): Promise<{ Key: string; Value: string }[] | undefined> {
    const tags: { Key: string; Value: string }[] = [];
    let NextToken: unknown;
    do {
      const page = await this.readSetting('ListTagsOfResource', { ResourceArn, NextToken });
      tags.push(...((page['Tags'] ?? []) as typeof tags));
      ({ NextToken } = page);
    } while (NextToken !== undefined);
    // The prefix aws: is reserved.
    const settable = tags.filter(({ Key }) => !Key.startsWith('aws:'));
    return settable.length === 0 ? undefined : settable;
  }

  /** After a failure, the other segments end with their current page, so that the checkpoint is final. */
  private async copySegments(
    writer: TableWriter<WriteEntry>,
    name: string,
    state: TableState,
    showProgress: () => void,
  ): Promise<void> {
    const failures: unknown[] = [];
    const fail = (error: unknown): void => {
      failures.push(error);
      this.stop();
    };
    await Promise.all(
      state.segments.map((_, segment) =>
        this.copySegment(new BatchWriter(writer), name, segment, state, showProgress).catch(fail),
      ),
    );
    if (failures.length > 0) throw failures[0];
  }

  /** Copies one segment of a parallel scan. */
  private async copySegment(
    writer: BatchWriter<WriteEntry>,
    name: string,
    segment: number,
    state: TableState,
    showProgress: () => void,
  ): Promise<void> {
    const { limit, filter, limiter } = this.options;
    while (state.segments[segment] !== 'done') {
      const affordable = await limiter.acquire(this.stopping.signal);
      if (this.stopping.signal.aborted) throw new InterruptedError();
      const remaining = limit - state.copied;
      const pageMax = Math.min(
        affordable ?? Number.POSITIVE_INFINITY,
        filter === undefined ? remaining : Number.POSITIVE_INFINITY,
      );
      const page = await this.source.call('Scan', {
        TableName: name,
        ...filter,
        Limit: Number.isFinite(pageMax) ? pageMax : undefined,
        ExclusiveStartKey: state.segments[segment] ?? undefined,
        ...(state.segments.length === 1 ? {} : { Segment: segment, TotalSegments: state.segments.length }),
        ReturnConsumedCapacity: 'TOTAL',
      });
      const items = (page['Items'] as Item[]).slice(0, remaining);
      limiter.consume(unitsOf(page['ConsumedCapacity']), Number(page['ScannedCount']));
      await writer.write(items.map((item) => ({ item })));
      await writer.flush();
      state.copied += items.length;
      state.segments[segment] = state.copied >= limit ? 'done' : (page['LastEvaluatedKey'] ?? 'done');
      showProgress();
      await this.state.saveIfDue();
    }
  }

  /** Copies the items whose keys are in a file. */
  private async copyKeys(
    target: TableWriter<WriteEntry>,
    keys: TableKeys,
    file: string,
    state: TableState,
    showProgress: () => void,
  ): Promise<void> {
    const name = keys.name!;
    const writer = new BatchWriter(target);
    const all = await readKeys(file, keys);
    for (let offset = 0; offset < all.length; offset += KEYS_MAX) {
      let requests: unknown = { [name]: { Keys: all.slice(offset, offset + KEYS_MAX) } };
      for (let attempt = 1; requests !== undefined; attempt += 1) {
        await this.options.limiter.acquire(this.stopping.signal);
        if (this.stopping.signal.aborted) throw new InterruptedError();
        const response = await this.source.call('BatchGetItem', { RequestItems: requests, ReturnConsumedCapacity: 'TOTAL' });
        const items = (response['Responses'] as Record<string, Item[]>)[name] ?? [];
        const [capacity] = (response['ConsumedCapacity'] ?? []) as unknown[];
        this.options.limiter.consume(unitsOf(capacity), items.length);
        await writer.write(items.map((item) => ({ item })));
        state.copied += items.length;
        showProgress();
        const remaining = (response['UnprocessedKeys'] ?? {}) as Document;
        requests = Object.keys(remaining).length === 0 ? undefined : remaining;
        if (requests !== undefined) await backOff(attempt);
      }
    }
    await writer.flush();
    const missing = all.length - state.copied;
    if (missing > 0) console.error(`${name}: the source has no items for ${count(missing, 'key')}`);
  }
}

/** The key limit of BatchGetItem. */
const KEYS_MAX = 100;

/** The distinct keys in a file of items. */
async function readKeys(file: string, table: TableKeys): Promise<Document[]> {
  const keys = new Map<string, Document>();
  try {
    for await (const records of readItemFile(file, table)) {
      for (const { item } of records) keys.set(keyId(table.keys, item), keyOf(table, item));
    }
  } catch (error) {
    throw error instanceof FileError ? new Error(`${file}: ${error.message}`) : error;
  }
  return [...keys.values()];
}

function unitsOf(capacity: unknown): number {
  return Number((capacity as { CapacityUnits?: number } | undefined)?.CapacityUnits ?? 0);
}
