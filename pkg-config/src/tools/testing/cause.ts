// Says in words what has to happen for a scenario to fail, and where in the caller's source.

import type { LoggedRequest } from './injector.js';
import { nameOf, placesOf, shortName, targetOf } from './naming.js';
import { ALL_OTHERS, eventOf, faultOf, isRedelivery, type ShakeEvent, type ShakeFault } from './plan.js';
import type { Run } from './run.js';

/** What has to happen: `the Query at cart.ts:42 is older than the Put at cart.ts:31`. */
export function sentenceOf(plan: readonly ShakeEvent[], run: Run): string {
  return plan.map((event) => clauseOf(event, run)).join(', and ');
}

function clauseOf(event: ShakeEvent, run: Run): string {
  if (isRedelivery(event)) return `${functionOf(event.request, run)} receives a batch twice`;
  if (reordersRecords(event, run)) {
    return `${functionOf(event.request, run)} receives the changes of different items in another order`;
  }
  const request = nameOf(event.request, run);
  if ('olderThan' in event) {
    return `${request} is older than ${nameOf(event.olderThan, run)}${event.item === undefined ? '' : ' for one item only'}`;
  }
  if ('overlaps' in event) {
    const { partner, operation = '' } = run.requests[event.request - 1] ?? {};
    if (!partner) return `${request} is late`;
    const names = [request, nameOf(partner, run)];
    const [other, transaction] = operation.includes('Transact') ? names.reverse() : names;
    return `${other} ${event.fault === 'conflict' ? 'conflicts with' : 'sees only part of'} ${transaction}`;
  }
  if ('after' in event && event.after !== ALL_OTHERS) {
    return `${request} ${'fault' in event ? 'is paused until' : 'comes'} after ${nameOf(event.after, run)}`;
  }
  return `${request} ${HAPPENS[faultOf(event)]}`;
}

/** Whether an event concerns the stream records after its request, not the response to a BatchGetItem. */
function reordersRecords(event: ShakeEvent, { requests, batches }: Run): boolean {
  const isBatchGet = requests[event.request - 1]?.operation === 'BatchGetItem';
  return faultOf(event) === 'reordered' && batches.has(event.request) && !isBatchGet;
}

/** Whether an event of a plan has occurred: there may be no such request, or it may be one that cannot encounter it. */
export function hasHappened(event: ShakeEvent, { requests, batches }: Run): boolean {
  if (isRedelivery(event)) return batches.has(event.request);
  const met = requests[event.request - 1]?.met;
  return !!met && faultOf(eventOf(event.request, met)) === faultOf(event);
}

/** Why that happens on AWS, and what to do about it: a line for each kind of event. */
export function adviceOn(plan: readonly ShakeEvent[], run: Run): string[] {
  const lines = plan.map((event) => {
    const [reason, check] = reasonOf(event, run);
    const goesOn = run.requests.slice(event.request).some(({ isWrite }) => isWrite);
    const mayBeCheck = check !== undefined && !goesOn && !run.requests[event.request - 1]?.isWrite;
    return mayBeCheck ? `${reason} If this one only checks the result, ${check}.` : reason;
  });
  return [...new Set(lines)];
}

function reasonOf(event: ShakeEvent, run: Run): Reason {
  const { index } = run.requests[event.request - 1] ?? {};
  if (reordersRecords(event, run)) return RECORD_ORDER;
  if ('overlaps' in event) {
    return event.fault === 'conflict' ? WRITE_CONFLICT : READ_COMMITTED;
  }
  if (!('olderThan' in event)) return REASONS[faultOf(event)];
  if (event.region !== undefined) return REPLICATION_LAG;
  if (event.item !== undefined) return index ? MIXED_INDEX : MIXED_READ;
  return index ? LATE_INDEX : REASONS.staleRead;
}

/** Why a fault occurs, and what to do if it only affects the test's own check. */
type Reason = readonly [reason: string, check?: string];

const WAIT = 'advance the clock before it: db.cluster.advance(1000)';

const REASONS: Readonly<Record<ShakeFault, Reason>> = {
  staleRead: ['A read without ConsistentRead may miss writes from the last second.', 'read with ConsistentRead: true'],
  late: ['Concurrent requests may be executed in any order.'],
  sentTwice: ['When a response is lost, the client retries the request, even though it may already have been executed.'],
  unprocessed: ['A batch may process only some of its items. Retry the UnprocessedItems or UnprocessedKeys of the response.'],
  redelivered: ['AWS Lambda may invoke a function more than once with the same records.'],
  conflict: ['A transaction is cancelled if a concurrent transaction uses one of its items. The AWS SDK does not retry it.'],
  shortPage: [
    'A page ends at 1 MB, and a filter may leave it empty. Continue until the response has no LastEvaluatedKey, or in PartiQL no NextToken.',
  ],
  notExpired: [
    'TTL may take days to delete an expired item. Until then, reads and conditions see it: compare its TTL attribute with the current time.',
  ],
  reordered: ['BatchGetItem returns items in no particular order. Match them to the request by their keys.'],
  failed: [
    'Any write can fail, and the earlier ones remain. Use a transaction for writes that belong together, or make the sequence safe to repeat.',
  ],
  paused: [
    'A process or a request can stall for longer than any lease or timeout. Guard the write with a condition, such as a version or a fencing token.',
  ],
};
const LATE_INDEX: Reason = ['A global secondary index may miss writes to its table from the last second.', WAIT];
const MIXED_INDEX: Reason = [
  "An index is updated item by item, so it may show only some of the last second's writes, even of one transaction.",
  WAIT,
];
const MIXED_READ: Reason = [
  'BatchGetItem, Query and Scan do not read a snapshot: each item may be stale by itself, even after a transaction. Use TransactGetItems.',
  'read with ConsistentRead: true',
];
const READ_COMMITTED: Reason = [
  'Even with ConsistentRead, BatchGetItem, Query and Scan may see part of a concurrent transaction. Use TransactGetItems.',
];
const WRITE_CONFLICT: Reason = [
  'A write fails with TransactionConflictException while a transaction uses its item. The AWS SDK does not retry it, so the application must.',
];
const RECORD_ORDER: Reason = [
  'A stream orders only the changes of one item. Those of different items may arrive in any order, even if one transaction made them.',
];
const REPLICATION_LAG: Reason = [
  'A global table replicates asynchronously: reads and conditions, even with ConsistentRead, may miss writes in other regions from the last second. Send all requests for an item to one region, or use multi-Region strong consistency.',
  'await regions.replicated() before it',
];

const HAPPENS: Readonly<Record<ShakeFault, string>> = {
  staleRead: 'is stale',
  late: 'is late',
  sentTwice: 'is sent twice',
  unprocessed: 'is partially processed',
  redelivered: 'is redelivered',
  conflict: 'conflicts with another transaction',
  shortPage: 'returns a short page',
  notExpired: 'accesses an expired item that TTL has not deleted yet',
  reordered: 'returns its items in another order',
  failed: 'fails in all attempts',
  paused: 'is paused',
};

/** The function that got a batch after a request. */
function functionOf(request: number, { batches }: Run): string {
  const [place] = batches.get(request) ?? [];
  return place === undefined ? `the function after request ${request}` : `the function at ${place}`;
}

/** Requests that a list has room for. */
const LISTED_MAX = 100;

/** All requests of a run, a line each, with what has happened to them. */
export function requestsOf(run: Run): string[] {
  const { requests } = run;
  const lines = requests.slice(0, LISTED_MAX).map((one, at) => {
    const [place] = placesOf(at + 1, run);
    const parts = [`${shortName(one)}${targetOf(one)}`, place === undefined ? [] : `at ${place}`, metBy(one)];
    return `${String(at + 1).padStart(4)}  ${parts.flat().join(' ')}`;
  });
  return requests.length > LISTED_MAX ? [...lines, `      and ${requests.length - LISTED_MAX} more`] : lines;
}

function metBy({ met, partner }: LoggedRequest): string[] {
  if (!met) return [];
  const event = eventOf(0, met);
  if ('olderThan' in event) return [`(older than ${event.olderThan})`];
  if ('overlaps' in event) return [`(overlaps ${partner})`];
  if ('after' in event && event.after !== ALL_OTHERS) return [`(after ${event.after})`];
  return [`(${HAPPENS[faultOf(event)].replace(/^is /, '')})`];
}

/** Test runners colour what they print. */
const COLOUR = new RegExp(`${String.fromCharCode(27)}\\[[\\d;]*m`, 'g');

/** What an error says, on one line. */
export function saidBy(error: unknown): string {
  const text = error instanceof Error || hasMessage(error) ? `${error.name}: ${error.message}` : String(error);
  const line = text.replace(COLOUR, '').replace(/\s+/g, ' ').trim();
  return line.length > 300 ? `${line.slice(0, 300)}…` : line;
}

/** An error of another realm, as test runners have them. */
function hasMessage(error: unknown): error is { name: string; message: string } {
  return typeof error === 'object' && error !== null && 'message' in error && 'name' in error;
}

/** An error with what a reader needs of it: no objects, and nothing that the AWS SDK has added. */
export function printable(error: unknown): unknown {
  if (typeof error !== 'object' || error === null) return error;
  const { name, message, stack, cause } = error as Partial<Error>;
  const others = Object.entries(error).filter(
    ([key, value]) => !/^[$_]/.test(key) && typeof value !== 'object' && typeof value !== 'function',
  );
  return { ...Object.fromEntries(others), name, message, stack, ...(cause !== undefined && { cause: printable(cause) }) };
}
