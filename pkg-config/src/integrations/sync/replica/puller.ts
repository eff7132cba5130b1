// Requests the next pages of partitions, and collects them in memory.
import { base64 } from '../../../base/bytes.js';
import { itemId } from '../keys.js';
import {
  MESSAGE_BYTES_MAX,
  type Page,
  type PullResult,
  type ReceiptRequest,
  syncError,
  UNNAMED,
  type WireItem,
} from '../protocol.js';
import { check, type Exchange, isFromServer, plainError } from './exchange.js';
import type { Failures } from './failures.js';
import { loadFields } from './ordered-load.js';
import type { Outbox, Subscription } from './outbox.js';
import { continues, type Pulled } from './pages.js';
import { type Receipts, receiptsOf } from './pusher.js';
import type { Row } from './store.js';

/** How often a partition may change between the halves of a pull, before the others complete without it. */
const CHANGES_MAX = 3;
/** A response shrinks to a quarter after each refusal, and at most to 32 KB. */
const HALVINGS_MAX = 5;
/** The byte budget for naming the other partitions, in each part of a divided pull. */
const DIVIDED_OTHERS_BYTES = 1024;

export interface Response {
  readonly state: PullResult['state'];
  /** The partitions whose cursors have moved, in the order of the request. */
  readonly advanced: string[];
  readonly receipts?: Receipts | undefined;
}

/** The pulls of one round. */
export class Puller {
  /** By partition id. */
  readonly pulled = new Map<string, Pulled>();
  readonly isReadOnly = new Map<string, boolean>();
  /** Whether the server has responded to a pull. */
  isReachable = false;
  /** Whether a server of a release that reports ties has responded. */
  hasTies = false;
  /** The partitions that requests only authorize. */
  paused: ReadonlySet<string> = new Set();
  #othersBytes = Number.POSITIVE_INFINITY;
  #partitionsMax = Number.POSITIVE_INFINITY;
  /** The partition whose last request was refused. */
  #suspect: string | undefined;
  /** By partition id: how often it has changed between the halves of a pull. */
  readonly #changes = new Map<string, number>();

  constructor(
    private readonly outbox: Outbox,
    private readonly exchange: Exchange,
    private readonly failures: Failures,
  ) {}

  /**
   * A refused request is halved. The halves are one state if the first is unchanged after the second was read.
   *
   * @param isCheck set for the request that confirms that. If it loaded further items, its partitions would count as changed.
   */
  async pull(partitions: readonly string[], writers: readonly ReceiptRequest[], isCheck = false): Promise<Response> {
    const ids = partitions.filter((id) => !this.failures.hasFailedNow(id) && this.outbox.subscriptions.has(id));
    if (ids.length <= this.#partitionsMax) {
      try {
        return await this.#request(ids, writers, isCheck);
      } catch (error) {
        if (ids.length === 0 || !isRefusal(error)) throw error;
        if (!this.isReachable) await this.#request([], []).catch(() => Promise.reject(error));
        this.#othersBytes = Math.min(this.#othersBytes, DIVIDED_OTHERS_BYTES);
        if (ids.length > 1) this.#partitionsMax = ids.length - 1;
        else {
          const id = ids[0]!;
          const isRepeated = this.#suspect === id;
          this.#suspect = id;
          if (this.#othersBytes > 0 && this.outbox.subscriptions.size > 1) return this.#pullAlone(id, writers, isCheck);
          if (!mayBeSizeLimit(error)) this.failures.add(id, error);
          else if (isRepeated) this.failures.addRefusal(id, error);
          // One refusal may be transient, so the pull is resent before it shrinks the responses.
          else return this.pull(ids, writers, isCheck);
          return writers.length > 0 ? this.#request([], writers) : { state: 'complete', advanced: [] };
        }
      }
    }
    // The last request is not repeated, so its partitions may change at any rate.
    const changesOf = (id: string) => this.#changes.get(id) ?? 0;
    ids.sort((a, b) => changesOf(a) - changesOf(b));
    const half = ids.slice(0, ids.length >> 1);
    const first = await this.pull(half, [], isCheck);
    if (first.state !== 'complete') return first;
    const second = await this.pull(ids.slice(half.length), writers, isCheck);
    const advanced = [...first.advanced, ...second.advanced];
    if (second.state !== 'complete') return { ...second, advanced };
    const again = await this.pull(half, [], true);
    for (const id of again.advanced) {
      this.#changes.set(id, changesOf(id) + 1);
      if (changesOf(id) < CHANGES_MAX) continue;
      const message = 'The partition changes between the parts of a pull, which is divided because the server refuses it whole';
      this.failures.add(id, syncError('PartitionBusyException', message));
    }
    const isUnchanged = again.state === 'complete' && again.advanced.every((id) => this.failures.hasFailedNow(id));
    return { ...second, advanced, state: isUnchanged ? 'complete' : 'busy' };
  }

  /** Names no other partition, in case that was why the request was refused. */
  async #pullAlone(id: string, writers: readonly ReceiptRequest[], isCheck: boolean): Promise<Response> {
    this.#othersBytes = 0;
    const response = await this.pull([id], writers, isCheck);
    if (this.failures.hasFailedNow(id)) this.#othersBytes = DIVIDED_OTHERS_BYTES;
    return response;
  }

  /** Finds those that are denied among partitions for whose pages there is no space. */
  async authorize(ids: readonly string[]): Promise<void> {
    const pull = ids.map((id) => ({ ...this.#partitionOf(id), isPaused: true }));
    const pulled = ids.map((id) => this.pulled.get(id)!);
    const denied = await this.exchange({ pull, writers: [] }, ({ pull: { pages } }) =>
      pulled.filter((_, at) => Object(pages[at]).cursor === null),
    );
    for (const pages of denied) stage(pages, { cursor: null }, []);
  }

  /** For each load, given by its id and its last cursor, those of the loaded partitions `behind` that lack none of its transactions. */
  async compare(loads: readonly (readonly [string, Subscription['cursor']])[], behind: readonly string[]): Promise<string[][]> {
    const { subscriptions } = this.outbox;
    const compare = {
      loads: loads.map(([id, cursor]) => encoded(subscriptions.get(id)!, cursor)),
      behind: behind.map((id) => encoded(subscriptions.get(id)!, subscriptions.get(id)!.cursor)),
    };
    return this.exchange({ pull: [], writers: [], compare }, ({ pull: { untied } }) =>
      loads.map((_, at) => behind.filter((_, position) => untied?.[at]?.includes(position))),
    ).catch((error) => (isRefusal(error) ? loads.map(() => []) : Promise.reject(error)));
  }

  #partitionOf(id: string) {
    const base = this.outbox.subscriptions.get(id)!;
    let pulled = this.pulled.get(id);
    if (!pulled || !continues(pulled, base)) {
      const { cursor } = this.outbox.downloadOf(base) ?? base;
      pulled = { base, cursor, isReset: typeof cursor !== 'string', rows: new Map(), ties: new Set(), bytes: 0 };
      this.pulled.set(id, pulled);
    }
    return {
      TableName: base.TableName,
      Key: base.Key,
      cursor: pulled.cursor ?? undefined,
      ...(this.paused.has(id) && { isPaused: true }),
    };
  }

  /** Names the partitions that a request omits, as many as fit. A page with further ties counts as tied to all the unnamed ones. */
  #othersOf(ids: readonly string[]) {
    const { outbox, failures } = this;
    const omitted =
      ids.length > 0 ? [...outbox.subscriptions].filter(([id, { cursor }]) => cursor !== null && !ids.includes(id)) : [];
    omitted.sort(([a], [b]) => Number(failures.has(b)) - Number(failures.has(a)));
    const [named, unnamed, others]: [string[], string[], string[]] = [[...ids], [], []];
    let bytes = 0;
    for (const [id, subscription] of omitted) {
      const text = encoded(subscription);
      bytes += text.length;
      if (bytes <= this.#othersBytes) others.push(text);
      (bytes <= this.#othersBytes ? named : unnamed).push(id);
    }
    const idsAt = (position: number): string[] => {
      check(position === UNNAMED || typeof named[position] === 'string');
      return position === UNNAMED ? unnamed : [named[position]!];
    };
    return { fields: { others, ...(unnamed.length > 0 && { isPartial: true }) }, idsAt };
  }

  /** The server reports no tie to a partition that it denies, or that was not subscribed yet. So the pages in memory may have any. */
  #tieToBuffers(id: string): void {
    for (const { base, cursor, ties } of this.pulled.values()) if (cursor !== base.cursor) ties.add(id);
  }

  async #request(ids: readonly string[], writers: readonly ReceiptRequest[], isCheck = false): Promise<Response> {
    const partitions = ids.map((id) => this.#partitionOf(id));
    const pulled = ids.map((id) => this.pulled.get(id)!);
    // The response may be what a proxy refuses.
    const refusals = Math.max(0, ...ids.map((id) => this.failures.get(id)?.refusals ?? 0));
    const bytesMax = refusals > 0 ? MESSAGE_BYTES_MAX >> Math.min(2 * refusals, HALVINGS_MAX) : undefined;
    // An installation forgets the refusals, so each further part would be refused again.
    const loads = loadFields(pulled, isCheck ? 'none' : refusals > 0 ? 'whole' : 'part');
    const pull = partitions.map((partition, at) => ({ ...partition, ...loads[at] }));
    const { fields, idsAt } = this.#othersOf(ids);
    const { result, rows, ties, receipts, length } = await this.exchange(
      { pull, writers, bytesMax, ...fields },
      ({ pull: result }, { length }) => {
        const { pages, state, readOnly = [], unfinished = [] } = result;
        check(pages.length === ids.length && ['complete', 'more', 'busy'].includes(state) && Array.isArray(readOnly));
        check(unfinished.every((at) => pull[at]?.limit !== undefined));
        check(
          state !== 'complete' ||
            pages.every((page, at) => page !== null || pulled[at]!.cursor !== undefined || pull[at]!.isPaused),
        );
        const rows = pages.map((page, at) => (page === null || 'error' in page ? [] : rowsOf(ids[at]!, pulled[at]!, page)));
        const ties = pages.map((_, at) => result.ties?.[at]?.flatMap(idsAt) ?? []);
        return { result, rows, ties, receipts: receiptsOf(writers, result), length };
      },
    );
    this.isReachable = true;
    if (ids.includes(this.#suspect!)) this.#suspect = undefined;
    this.hasTies ||= result.ties !== undefined;
    for (const [at, page] of result.pages.entries())
      if (Object(page).isReset && typeof pulled[at]!.base.cursor !== 'string') this.#tieToBuffers(ids[at]!);
    const rowBytes = length / rows.reduce((count, { length }) => count + length, 1);
    const advanced: string[] = [];
    for (const [at, page] of result.pages.entries()) {
      const [id, pages] = [ids[at]!, pulled[at]!];
      if (page && 'error' in page) {
        const { name, message } = plainError(page.error);
        this.failures.add(id, syncError(name, message));
        continue;
      }
      this.isReadOnly.set(id, result.readOnly?.includes(at) === true);
      pages.isUnfinished = result.unfinished?.includes(at);
      if (!page) continue;
      if (page.cursor !== pages.cursor) advanced.push(id);
      stage(pages, page, rows[at]!);
      for (const other of ties[at]!) pages.ties.add(other);
      pages.bytes += rowBytes * rows[at]!.length;
    }
    for (const [at, page] of result.pages.entries())
      if (Object(page).cursor === null && typeof pulled[at]!.base.cursor === 'string') this.#tieToBuffers(ids[at]!);
    return { state: result.state, advanced, receipts };
  }
}

const encoded = ({ TableName, Key }: Subscription, cursor?: Subscription['cursor']): string =>
  base64(new TextEncoder().encode(JSON.stringify({ TableName, Key, cursor })));

const isRefusal = (error: unknown): boolean => Object(error).name === 'ServiceUnavailable';
/** An error of the network has a cause. */
const mayBeSizeLimit = (error: unknown): boolean => !isFromServer(error) && !Object(error).cause;

function rowsOf(partition: string, { base }: Pulled, { cursor, items = [], deleted = [] }: Page): [string, Row][] {
  const { TableName: table, names } = base;
  check(Array.isArray(items) && Array.isArray(deleted) && (cursor === null ? items.length === 0 : typeof cursor === 'string'));
  // Ids are JSON arrays, so that of an item continues that of its partition.
  const prefix = partition.slice(0, -1);
  const rowOf = (key: WireItem, item: WireItem | null): [string, Row] => {
    const id = itemId(table, names, key);
    check(id.startsWith(prefix));
    return [id, { table, key, item }];
  };
  return [...deleted.map((key) => rowOf(key, null)), ...items.map((item) => rowOf(item, item))];
}

function stage(pulled: Pulled, { cursor, isReset }: Page, rows: readonly [string, Row][]): void {
  if (isReset || cursor === null) {
    pulled.isReset = true;
    pulled.bytes = 0;
    pulled.rows.clear();
  }
  pulled.cursor = cursor;
  pulled.untied = undefined;
  for (const [id, row] of rows) pulled.rows.set(id, row);
}
