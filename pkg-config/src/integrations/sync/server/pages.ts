// Reads the changes of partitions since their cursors, as many as fit one message.
import { byteLength, SUBSCRIPTIONS_MAX, type WireItem } from '../protocol.js';
import type { Log } from './log.js';
import { isCount, isId, parseJson, type Subscription } from './reader.js';
import type { Head } from './records.js';
import { shrinking } from './store.js';
import type { ItemKey, Partition } from './tables.js';

const BARRIER_ENTRIES = 8;
export const CONCURRENT_LOGS = 10;
/** No further logs are read for a message once it has this many changed keys. */
const CHANGES_MAX = 20_000;
const FIRST_QUERY_LIMIT = 256;
/** Room for the positions that a page is tied to. */
const TIES_BYTES = 3 * SUBSCRIPTIONS_MAX;

/** The client has the changes up to this commit, and the first `skip` keys of the next one. */
type Position = Head & { readonly skip?: number | undefined };

/** Replicas store its text, so the format is permanent. */
interface Cursor extends Position {
  /** The sort key that a reload has reached. */
  readonly after?: string | undefined;
  /** In the text, `after` is then in an array. An earlier server rejects that and reloads, where it would otherwise skip items. */
  readonly isDescending: boolean;
  /** The last commit that the staged items may reflect. If a restore loses it, the log would never correct them. */
  readonly seen?: Head | undefined;
}

export interface Page {
  readonly partition: Partition;
  /** As read before the items. */
  head: Head;
  /** As read after them, or null if it is gone. A page without it cannot be sent. */
  lastHead?: Head | null;
  /** A read has failed. The page keeps what it had until then. */
  failure?: { readonly error: unknown };
  readonly cursor: Cursor | undefined;
  /** Undefined until a reload starts, if the cursor is unusable. */
  position: Position | undefined;
  after: string | undefined;
  /** Set if the client installs a load in parts. */
  readonly limit: number | undefined;
  isDescending: boolean;
  /** The direction in which a reload starts. */
  readonly startsDescending: boolean;
  /** Whether the request continues a reload, even with a cursor of another epoch. */
  readonly wasLoading: boolean;
  isChecked?: boolean;
  isReset?: boolean;
  /** As JSON, so that each item is serialized once. */
  readonly items: string[];
  readonly deleted: string[];
  /** The ids of the keys that came from the log. */
  readonly changed: Set<string>;
  /** Those of the entries that were read. The client passes all of them before its pull is complete. */
  readonly ties: Set<string>;
}

type Change = ItemKey & { readonly page: Page; position: Position };

const UNREAD: Head = { number: 0, token: '' };

/** Anyone can guess the empty token, which precedes a log's first entry. The log would reveal keys that were deleted long ago. */
const isHead = (value: Head | undefined) => isCount(value?.number) && isId(value.token) && value.token !== '';
const isLoaded = ({ position, after }: Page) => position !== undefined && after === undefined;

export const isUnfinished = ({ limit, after }: Page) => limit !== undefined && after !== undefined;
/** The log has brought the earlier pages of an unfinished load up to date, so its part is current too. */
export const isCurrent = (page: Page) =>
  page.isChecked && (isLoaded(page) || isUnfinished(page)) && page.position?.token === page.head.token;
export const hasProgress = ({ cursor, position, after }: Page) =>
  position !== undefined && (position !== cursor || after !== cursor.after);

export function readCursor(text: unknown, partition: Partition, epoch: string): Cursor | undefined {
  const cursor = Object(parseJson(text));
  const { number, token, skip, seen } = cursor;
  const isDescending = Array.isArray(cursor.after);
  const after = isDescending ? (cursor.after[0] ?? null) : cursor.after;
  const isValid = isHead(cursor) && isCount(skip ?? 0) && (seen === undefined || isHead(seen));
  const hasValidKey = after === undefined || (partition.table.keyNames[1] && partition.table.keyIn(partition, after));
  return cursor.epoch === epoch && isValid && hasValidKey ? { number, token, skip, after, isDescending, seen } : undefined;
}

export function newPage(partition: Partition, { cursor: text, limit, isDescending }: Subscription, epoch: string): Page {
  const cursor = readCursor(text, partition, epoch);
  return {
    partition,
    head: UNREAD,
    cursor,
    position: cursor,
    after: cursor?.after,
    limit,
    isDescending: cursor?.isDescending === true,
    startsDescending: isDescending,
    wasLoading: Object(parseJson(text)).after !== undefined,
    items: [],
    deleted: [],
    changed: new Set(),
    ties: new Set(),
  };
}

export function pageText(page: Page, head: Head, epoch: string): string {
  if (!hasProgress(page)) return 'null';
  const { position, isReset, items, deleted } = page;
  const after = page.isDescending && page.after !== undefined ? [page.after] : page.after;
  const { number, token, skip } = position!;
  const seen = token === head.token ? undefined : { number: head.number, token: head.token };
  const fields = JSON.stringify({ cursor: JSON.stringify({ epoch, number, token, skip, after, seen }), isReset });
  return `${fields.slice(0, -1)},"items":[${items.join()}],"deleted":[${deleted.join()}]}`;
}

export class PageReader {
  entriesRead = 0;
  #isEmpty = true;
  #isFull = false;

  constructor(
    private readonly log: Log,
    private freeBytes: number,
  ) {}

  /** If `read` fails for the pages together, it is repeated for each, to find those that are at fault. */
  async isolate(pages: readonly Page[], read: (pages: readonly Page[]) => Promise<unknown>): Promise<void> {
    try {
      await read(pages);
    } catch (error) {
      if (pages.length === 1) pages[0]!.failure = { error };
      else for (const page of pages) await this.isolate([page], read);
    }
  }

  async read(all: readonly Page[], reservedBytes: number): Promise<void> {
    const pages = all.filter(({ failure }) => !failure);
    this.freeBytes -= reservedBytes;
    // Logs come first, so that no cursor falls out of its ring during a long reload.
    await this.#catchUp(pages);
    // Unfinished loads come last, or they would keep every other partition's load from starting.
    pages.sort((a, b) => Number(isUnfinished(a)) - Number(isUnfinished(b)));
    for (const page of pages) {
      if (page.failure || (this.entriesRead >= this.log.allowance && !this.#isEmpty)) continue;
      await this.isolate([page], () => this.#reload(page));
    }
  }

  #add(list: string[], item: WireItem): boolean {
    const text = JSON.stringify(item);
    this.freeBytes -= byteLength(text) + 1;
    this.#isFull = this.freeBytes < 0 && !this.#isEmpty;
    this.#isEmpty = false;
    if (!this.#isFull) list.push(text);
    return !this.#isFull;
  }

  async #catchUp(pages: readonly Page[]): Promise<void> {
    const changes = new Map<Page, Change[]>();
    let count = 0;
    const readLog = async ([page]: readonly Page[]) => {
      const found = await this.#changes(page!);
      if (found.length > 0) changes.set(page!, found);
      count += found.length;
      if (page!.ties.size > 0) this.freeBytes -= TIES_BYTES;
    };
    for (const { after = '' } of pages) this.freeBytes -= 7 * after.length;
    const { allowance } = this.log;
    const width = Math.min(CONCURRENT_LOGS, allowance);
    for (let start = 0; start < pages.length && count < CHANGES_MAX; start += width) {
      if (count > 0 && this.entriesRead >= allowance) break;
      await Promise.all(pages.slice(start, start + width).map((page) => this.isolate([page], readLog)));
    }
    await this.isolate(
      pages.filter((page) => changes.has(page)),
      // After a failure, the remaining capacity goes to the pages that have nothing yet.
      (some) => this.#readItems(some.flatMap((page) => (hasProgress(page) || this.#isFull ? [] : changes.get(page)!))),
    );
  }

  async #readItems(changes: readonly Change[]): Promise<void> {
    let index = 0;
    for await (const images of this.log.store.read(changes)) {
      for (const image of images) {
        const { id, Key, page, position } = changes[index++]!;
        if (!this.#add(image ? page.items : page.deleted, image ?? Key)) return;
        page.changed.add(id);
        page.position = position;
      }
    }
  }

  /** Each key has the position of its last change, so that later pages do not repeat it. */
  async #changes(page: Page): Promise<Change[]> {
    const { partition, head, cursor } = page;
    const isUsable = cursor && (!cursor.seen || (await this.log.isInHistory(partition, cursor.seen, head)));
    const entries = isUsable ? await this.log.since(partition, cursor, head) : undefined;
    const reset = () => {
      page.position = page.after = undefined;
      return [];
    };
    page.isChecked = true;
    this.entriesRead += entries?.length ?? 0;
    if (!cursor || !entries) return reset();
    const changes = new Map<string, Change>();
    for (const { number, token, previous, keys, ties = [] } of entries) {
      for (const digest of ties) page.ties.add(digest);
      const first = number === cursor.number + 1 ? (cursor.skip ?? 0) : 0;
      if (first >= keys.length) return reset();
      for (let skip = first + 1; skip <= keys.length; skip++) {
        const key = partition.table.keyIn(partition, keys[skip - 1]);
        // The table was created again with another key schema.
        if (!key) return reset();
        changes.delete(key.id);
        changes.set(key.id, {
          ...key,
          page,
          position: skip < keys.length ? { number: number - 1, token: previous, skip } : { number, token },
        });
      }
      if (changes.size >= CHANGES_MAX) break;
    }
    return [...changes.values()];
  }

  /** Waits for the last transactions to finish committing. Query could miss their items. */
  async #barrier({ partition, head }: Page): Promise<void> {
    const length = Math.min(BARRIER_ENTRIES, this.log.length, head.number);
    const entries = await this.log.slots(
      partition,
      Array.from({ length }, (_, age) => head.number - age),
    );
    this.entriesRead += length;
    await this.log.awaitCommitted(partition, entries);
  }

  async #reload(page: Page): Promise<void> {
    if (this.#isFull || !page.isChecked || isLoaded(page)) return;
    if (!page.position) await this.#barrier(page);
    if (!page.position) page.isDescending = page.startsDescending;
    const { partition, changed } = page;
    const { TableName, Key, table } = partition;
    const name = table.keyNames[0]!;
    const query = { TableName, KeyConditionExpression: '#key = :key', ExpressionAttributeNames: { '#key': name } };
    const direction = page.isDescending && { ScanIndexForward: false };
    let left = page.limit ?? Number.POSITIVE_INFINITY;
    for (let Limit = FIRST_QUERY_LIMIT; left > 0 && !this.#isFull && !isLoaded(page);) {
      Limit = Math.min(Limit, left);
      const { freeBytes } = this;
      const start = page.after === undefined ? undefined : table.keyIn(partition, page.after)!.Key;
      const read = (Limit: number) => this.log.store.query({ ...query, ...direction, Limit }, { ':key': Key[name]! }, start);
      const { items, last } = await (hasProgress(page) ? read(Limit) : shrinking(Limit, read));
      let count = 0;
      for (const item of items) {
        if (!(changed.size > 0 && changed.has(table.keyOf(item, partition)!.id)) && !this.#add(page.items, item)) break;
        count++;
      }
      if (this.#isFull && count === 0) return;
      left -= count;
      if (!page.position) [page.position, page.isReset] = [page.head, true];
      const reached = this.#isFull ? items[count - 1] : last && (items.at(-1) ?? last);
      page.after = reached && table.keyNames[1] ? table.sortKeyOf(reached) : undefined;
      // Items beyond the end of the message would be read twice.
      if (this.freeBytes < freeBytes)
        Limit = 1 + Math.max(0, Math.ceil((count * this.freeBytes) / (freeBytes - this.freeBytes)));
    }
  }
}
