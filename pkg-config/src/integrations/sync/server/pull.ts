// Reads the changes of partitions since their cursors, as many as fit one message.
import { byteLength, MESSAGE_BYTES_MAX, type PullResult, type WireItem } from '../protocol.js';
import { busy } from './errors.js';
import type { Log } from './log.js';
import { isCount, isId, parseJson, type Subscription } from './reader.js';
import type { Head } from './records.js';
import type { Rules } from './rules.js';
import type { ItemKey, Partition } from './tables.js';

const BARRIER_ENTRIES = 8;
const CONCURRENT_LOGS = 10;
/** No further logs are read for a message once it has this many changed keys. */
const CHANGES_MAX = 20_000;
const FIRST_QUERY_LIMIT = 256;
/** Room for the envelope and the sort key of a cursor, and for the rest of each page. */
const [ENVELOPE_BYTES, PAGE_BYTES] = [8192, 256];

/** The client has the changes up to this commit, and the first `skip` keys of the next one. */
type Position = Head & { readonly skip?: number | undefined };

/** Replicas store its text, so the format is permanent. */
interface Cursor extends Position {
  /** The sort key that a reload has reached. */
  readonly after?: string | undefined;
  /** The last commit that the staged items may reflect. If a restore loses it, the log would never correct them. */
  readonly seen?: Head | undefined;
}

interface Page {
  readonly partition: Partition;
  readonly head: Head;
  readonly cursor: Cursor | undefined;
  /** Undefined until a reload starts, if the cursor is unusable. */
  position: Position | undefined;
  after: string | undefined;
  isChecked?: boolean;
  isReset?: boolean;
  /** As JSON, so that each item is serialized once. */
  readonly items: string[];
  readonly deleted: string[];
  /** The ids of the keys that came from the log. */
  readonly changed: Set<string>;
}

type Change = ItemKey & { readonly page: Page; position: Position };

const isHead = (value: Head | undefined) => isCount(value?.number) && isId(value.token);
const isLoaded = ({ position, after }: Page) => position !== undefined && after === undefined;

function readCursor(text: unknown, partition: Partition, epoch: string): Cursor | undefined {
  const cursor = Object(parseJson(text));
  const { number, token, skip, after, seen } = cursor;
  const isValid = isHead(cursor) && isCount(skip ?? 0) && (seen === undefined || isHead(seen));
  const hasValidKey = after === undefined || (partition.table.keyNames[1] && partition.table.keyIn(partition, after));
  return cursor.epoch === epoch && isValid && hasValidKey ? { number, token, skip, after, seen } : undefined;
}

function pageText({ cursor, position, after, isChecked, isReset, items, deleted }: Page, head: Head, epoch: string): string {
  if (!position || !isChecked || (position === cursor && after === cursor.after)) return 'null';
  const { number, token, skip } = position;
  const seen = token === head.token ? undefined : { number: head.number, token: head.token };
  const fields = JSON.stringify({ cursor: JSON.stringify({ epoch, number, token, skip, after, seen }), isReset });
  return `${fields.slice(0, -1)},"items":[${items.join()}],"deleted":[${deleted.join()}]}`;
}

/** Resolves to a {@link PullResult} as JSON. */
export async function pull(log: Log, rules: Rules, epoch: string, subscriptions: readonly Subscription[]): Promise<string> {
  const access = await Promise.all(subscriptions.map(({ partition }) => partition && rules.access(partition)));
  const allowed = subscriptions.filter((_, index) => access[index]);
  const partitions = allowed.map(({ partition }) => partition!);
  return log.locks.hold(partitions, 'read', async () => {
    const before = await log.ensureHeads(partitions);
    const pages = partitions.map((partition, index): Page => {
      const cursor = readCursor(allowed[index]!.cursor, partition, epoch);
      return {
        partition,
        head: before[index]!,
        cursor,
        position: cursor,
        after: cursor?.after,
        items: [],
        deleted: [],
        changed: new Set(),
      };
    });
    const reader = new PageReader(
      log,
      MESSAGE_BYTES_MAX - ENVELOPE_BYTES - subscriptions.length * (PAGE_BYTES + 7 * epoch.length),
    );
    // Logs come first, so that no cursor falls out of its ring during a long reload.
    await reader.catchUp(pages);
    for (const page of pages) await reader.reload(page);

    const isIdle = pages.every((page) => page.position === page.cursor && page.after === page.cursor?.after);
    const heads = isIdle ? before : await log.heads(partitions);
    const isComplete = pages.every((page) => page.isChecked && isLoaded(page) && page.position?.token === page.head.token);
    let state: PullResult['state'] = isComplete ? 'complete' : 'more';
    const serialized = pages.map((page, index) => {
      const head = heads[index];
      const hasMoved = head?.token !== page.head.token;
      // The database was restored during this request.
      if (!head || (hasMoved && head.number <= page.head.number)) throw busy();
      // A reload that had to start again has made no progress either.
      if (isComplete ? hasMoved : page.isReset && page.cursor?.after) state = 'busy';
      return pageText(page, head, epoch);
    });
    return `{"pages":[${access.map((granted) => (granted ? serialized.shift() : '{"cursor":null}')).join()}],"state":"${state}"}`;
  });
}

class PageReader {
  #isEmpty = true;
  #isFull = false;

  constructor(
    private readonly log: Log,
    private freeBytes: number,
  ) {}

  #add(list: string[], item: WireItem): boolean {
    const text = JSON.stringify(item);
    this.freeBytes -= byteLength(text) + 1;
    this.#isFull = this.freeBytes < 0 && !this.#isEmpty;
    this.#isEmpty = false;
    if (!this.#isFull) list.push(text);
    return !this.#isFull;
  }

  async catchUp(pages: readonly Page[]): Promise<void> {
    let changes: Change[] = [];
    for (const { after = '' } of pages) this.freeBytes -= 7 * after.length;
    for (let start = 0; start < pages.length && changes.length < CHANGES_MAX; start += CONCURRENT_LOGS) {
      changes = changes.concat(
        ...(await Promise.all(pages.slice(start, start + CONCURRENT_LOGS).map((page) => this.#changes(page)))),
      );
    }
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

  async #isInHistory({ partition, head }: Page, { number, token }: Head): Promise<boolean> {
    return token === head.token || (await this.log.slots(partition, [number + 1]))[0]?.previous === token;
  }

  /** Each key has the position of its last change, so that later pages do not repeat it. */
  async #changes(page: Page): Promise<Change[]> {
    const { partition, head, cursor } = page;
    const isUsable = cursor && (!cursor.seen || (await this.#isInHistory(page, cursor.seen)));
    const entries = isUsable ? await this.log.since(partition, cursor, head) : undefined;
    const reset = () => {
      page.position = page.after = undefined;
      return [];
    };
    page.isChecked = true;
    if (!cursor || !entries) return reset();
    const changes = new Map<string, Change>();
    for (const { number, token, previous, keys } of entries) {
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
    await this.log.awaitCommitted(partition, entries);
  }

  async reload(page: Page): Promise<void> {
    if (this.#isFull || !page.isChecked || isLoaded(page)) return;
    if (!page.position) await this.#barrier(page);
    const { partition, changed } = page;
    const { TableName, Key, table } = partition;
    const name = table.keyNames[0]!;
    const query = { TableName, KeyConditionExpression: '#key = :key', ExpressionAttributeNames: { '#key': name } };
    for (let Limit = FIRST_QUERY_LIMIT; !this.#isFull && !isLoaded(page); ) {
      const { freeBytes } = this;
      const start = page.after === undefined ? undefined : table.keyIn(partition, page.after)!.Key;
      const { items, hasMore } = await this.log.store.query({ ...query, Limit }, { ':key': Key[name]! }, start);
      let count = 0;
      for (const item of items) {
        if (!(changed.size > 0 && changed.has(table.keyOf(item, partition)!.id)) && !this.#add(page.items, item)) break;
        count++;
      }
      if (this.#isFull && count === 0) return;
      if (!page.position) [page.position, page.isReset] = [page.head, true];
      page.after = this.#isFull || hasMore ? table.sortKeyOf(items[count - 1]!) : undefined;
      // Items beyond the end of the message would be read twice.
      if (this.freeBytes < freeBytes)
        Limit = 1 + Math.max(0, Math.ceil((count * this.freeBytes) / (freeBytes - this.freeBytes)));
    }
  }
}
