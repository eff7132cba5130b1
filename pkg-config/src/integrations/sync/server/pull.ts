// Responds to a pull: authorizes its partitions, and decides whether their pages and the receipts are one state.
import { byteLength, MESSAGE_BYTES_MAX, type PullResult, type ReceiptRequest, type SyncError } from '../protocol.js';
import { compare } from './comparison.js';
import { busy } from './errors.js';
import type { Follower } from './follower.js';
import type { Log } from './log.js';
import { hasProgress, isCurrent, isUnfinished, newPage, type Page, PageReader, pageText } from './pages.js';
import type { Comparison, Subscription } from './reader.js';
import { receiptKey, receiptOf } from './records.js';
import type { Rules } from './rules.js';
import { reportTies } from './ties.js';

/** Room for the envelope and the sort key of a cursor, and for the rest of each page. */
const [ENVELOPE_BYTES, PAGE_BYTES] = [8192, 256];
/** Further receipts leave the rest of the message to the pages. */
const RECEIPTS_BYTES_MAX = MESSAGE_BYTES_MAX / 2;

export interface PullInput {
  readonly epoch: string;
  readonly bytesMax: number;
  readonly subscriptions: readonly Subscription[];
  readonly writers: readonly ReceiptRequest[];
  /** Undefined for a client that knows no ties. */
  readonly others: readonly Subscription[] | undefined;
  readonly isPartial: boolean;
  readonly comparison: Comparison | undefined;
}

/** As JSON. */
async function readReceipts({ store }: Log, user: string, writers: readonly ReceiptRequest[]): Promise<string[]> {
  const receipts: string[] = [];
  let bytes = 0;
  try {
    for await (const images of store.read(writers.map(({ writer }) => receiptKey(user, writer)))) {
      for (const { through, rejected } of images.map(receiptOf)) {
        const { from } = writers[receipts.length]!;
        const text = JSON.stringify({ through, rejected: rejected.filter(({ seq }) => seq >= from) });
        bytes += byteLength(text);
        if (bytes > RECEIPTS_BYTES_MAX && receipts.length > 0) return receipts;
        receipts.push(text);
      }
    }
  } catch (error) {
    if (receipts.length === 0) throw error;
  }
  return receipts;
}

/** @param isComplete whether the pages are one state, unless a head has moved */
function stateOf(pages: readonly Page[], isComplete: boolean): PullResult['state'] {
  const hasMoved = ({ head, lastHead }: Page) => lastHead?.token !== head.token;
  // The database was restored during this request.
  if (pages.some((page) => !page.lastHead || (hasMoved(page) && page.lastHead.number <= page.head.number))) throw busy();
  // A reload that had to start again has made no progress, unless it has also ended.
  if (pages.some(({ isReset, wasLoading, after }) => isReset && wasLoading && (!isComplete || after))) return 'busy';
  if (!isComplete) return 'more';
  if (!pages.some(hasMoved)) return 'complete';
  // Other instances' commits must not end a round whose load advances.
  return pages.some((page) => isUnfinished(page) && page.after !== page.cursor?.after) ? 'more' : 'busy';
}

/** Resolves to a {@link PullResult} as JSON. */
export async function pull(
  log: Log,
  rules: Rules,
  { epoch, subscriptions, writers, bytesMax, others, isPartial, comparison }: PullInput,
  visibleError: (error: unknown) => SyncError,
  follower: Follower | undefined,
): Promise<string> {
  const accessTo = ({ partition }: Subscription) => partition && rules.access(partition).catch(visibleError);
  const access = await Promise.all(subscriptions.map(accessTo));
  if (follower) {
    const tables = subscriptions.map(({ partition }, at) =>
      typeof access[at] === 'string' ? partition!.TableName : undefined,
    );
    const prepare = async (table: string | undefined): Promise<void> => {
      const error = table && (await follower.prepare(table).catch(visibleError));
      if (error) for (const at of tables.keys()) if (tables[at] === table) access[at] = error;
    };
    await Promise.all([...new Set(tables)].map(prepare));
  }
  const slots = subscriptions.map((subscription, index) =>
    typeof access[index] === 'string' && !subscription.isPaused
      ? newPage(subscription.partition!, subscription, epoch)
      : undefined,
  );
  const pages = slots.flatMap((page) => page ?? []);
  const partitionsOf = (some: readonly Page[]) => some.map(({ partition }) => partition);
  const reader = new PageReader(log, bytesMax - ENVELOPE_BYTES - subscriptions.length * (PAGE_BYTES + 7 * epoch.length));

  const receipts = await log.locks.hold(partitionsOf(pages), 'read', async () => {
    await reader.isolate(pages, async (some) => {
      for (const [index, head] of (await log.ensureHeads(partitionsOf(some))).entries()) some[index]!.head = head;
    });
    // A write commits with its receipt and its heads. So a receipt matches the pages if it is read between two equal heads.
    const receipts = await readReceipts(log, rules.user.id, writers);
    await reader.read(pages, byteLength(receipts.join()));

    const served = pages.filter((page) => !page.failure || hasProgress(page));
    const isIdle = receipts.length === 0 && !served.some(hasProgress);
    await reader.isolate(served, async (some) => {
      const heads = isIdle ? some.map(({ head }) => head) : await log.heads(partitionsOf(some));
      for (const [index, page] of some.entries()) page.lastHead = heads[index] ?? null;
    });
    log.adaptAllowance(
      reader.entriesRead,
      served.some(({ lastHead }) => lastHead === undefined),
    );
    return receipts;
  });

  const served = pages.filter(({ lastHead }) => lastHead !== undefined);
  const state = stateOf(served, served.every(isCurrent));

  const errorText = ({ name, message }: SyncError) => JSON.stringify({ error: { name, message } });
  const texts = slots.map((page, index) => {
    if (!page && typeof access[index] === 'string') return 'null';
    if (!page) return access[index] ? errorText(access[index] as SyncError) : '{"cursor":null}';
    if (page.lastHead) return pageText(page, page.lastHead, epoch);
    return errorText(visibleError(page.failure!.error));
  });
  const readOnly = access.flatMap((granted, index) => (granted === 'read' ? index : []));
  const optional = `,"receipts":[${receipts.join()}]${readOnly.length > 0 ? `,"readOnly":[${readOnly}]` : ''}`;
  const untied = comparison ? `,"untied":${JSON.stringify(await compare(log, rules, epoch, comparison))}` : '';
  const positions = slots.flatMap((page, index) => (page && isUnfinished(page) ? index : []));
  const unfinished = positions.length > 0 ? `,"unfinished":[${positions}]` : '';
  const result = `"pages":[${texts.join()}],"state":"${state}"${optional}${untied}${unfinished}`;
  if (!others) return `{${result}}`;

  const digests = new Map<number, Set<string>>();
  for (const [at, page] of slots.entries())
    if (page?.lastHead && hasProgress(page) && page.ties.size > 0) digests.set(at, page.ties);
  if (digests.size === 0) return `{${result},"ties":{}}`;
  const allAccess = [...access, ...(await Promise.all(others.map(accessTo)))];
  const candidates = [...subscriptions, ...others].map(({ partition }, at) => ({
    partition: allAccess[at] && partition,
    isPulled: at < subscriptions.length,
  }));
  return `{${result},"ties":${JSON.stringify(reportTies(digests, candidates, isPartial))}}`;
}
