// Compares runs without faults. Plans refer to requests by number, so the scenario must repeat its requests. One-time set-up and
// the order of timers are allowed to differ.
import type { Snowglobe } from 'snowglobe';
import type { LoggedRequest } from './injector.js';
import { isRegions, type Subject } from './injector.js';
import { parseInput } from './inputs.js';
import { nameOf, targetOf } from './naming.js';
import { hasFailed, type Run } from './run.js';

const signatureOf = (logged: LoggedRequest): string => logged.operation + targetOf(logged);

const ITEM_OPERATIONS = /Items?$|^(Query|Scan|SearchVectors)$|^(Batch)?Execute/;
const isForItems = ({ operation }: LoggedRequest): boolean => ITEM_OPERATIONS.test(operation);

/** Whether a run has requests that an application may make only on first use, such as DescribeTable. */
export const hasSetup = ({ requests }: Run): boolean =>
  requests.some((logged) => !isForItems(logged) && logged.operation !== 'GetRecords');

/** How two runs differ; undefined if they do not. */
export function differenceOf(first: Run, second: Run): string | undefined {
  const count = Math.max(first.requests.length, second.requests.length);
  for (let number = 1; number <= count; number += 1) {
    const [one, other] = [first, second].map(({ requests }) => requests[number - 1]);
    if (one === undefined) return `only the second run makes ${nameOf(number, second)}`;
    if (other === undefined) return `only the first run makes ${nameOf(number, first)}`;
    if (signatureOf(one) !== signatureOf(other)) {
      return `request ${number} is ${nameOf(number, first)}, and then ${nameOf(number, second)}`;
    }
  }
  return hasFailed(first) === hasFailed(second) ? undefined : 'one run fails, and the other passes';
}

/** Whether the order and number of a run's requests depend on timers or I/O. */
export const isTimed = ({ pauses }: Run): boolean => pauses.lastRequest > 0;

/** Whether a timer that led to work in `run`, such as a heartbeat, was cancelled in time in `other`. */
const hasExtraTimer = (run: Run, other: Run): boolean =>
  run.pauses.timerMs > 0 && [...other.pauses.timeouts].some((delayMs) => !run.pauses.timeouts.has(delayMs));

/** The numbers of the requests of `run` that have no counterpart in `other`. Timing may explain a different count, or an extra timer's work. */
function missingRequests(run: Run, other: Run): number[] {
  if (hasExtraTimer(run, other)) return [];
  const left = new Map<string, number>();
  for (const signature of other.requests.map(signatureOf)) left.set(signature, (left.get(signature) ?? 0) + 1);
  return run.requests.flatMap((logged, at) => {
    const count = left.get(signatureOf(logged)) ?? 0;
    if (count === 0) return at + 1;
    if (!isTimed(other)) left.set(signatureOf(logged), count - 1);
    return [];
  });
}

/** Whether two runs pass, and differ at most in the order of their requests, as with random keys, and by the effects of timing. */
export function areEquivalent(first: Run, second: Run): boolean {
  if (hasFailed(first) || hasFailed(second)) return false;
  return missingRequests(first, second).length + missingRequests(second, first).length === 0;
}

/** The first request for items that only the first of these runs makes. */
export function vanishedRequest(first: Run, ...later: Run[]): number | undefined {
  const missing = later.map((run) => missingRequests(first, run));
  return missing[0]?.find((number) => isForItems(first.requests[number - 1]!) && missing.every((all) => all.includes(number)));
}

const TABLE_CHANGES = { CreateTable: 'createTable', UpdateTable: 'updateTable', UpdateTimeToLive: 'updateTimeToLive' } as const;

/**
 * Returns a fork of `db` with the tables that the application has set up in the first run only; undefined if there are none. The application
 * believes that they still exist.
 */
export async function withOneTimeTables(db: Subject, first: Run, second: Run): Promise<Snowglobe | undefined> {
  const repeated = new Set(second.requests.map(({ operation }) => operation));
  const changes = first.requests.flatMap(({ operation }, at) =>
    operation in TABLE_CHANGES && !repeated.has(operation)
      ? { method: TABLE_CHANGES[operation as keyof typeof TABLE_CHANGES], input: parseInput(first.inputs[at]) }
      : [],
  );
  if (changes.length === 0 || isRegions(db)) return undefined;
  const fork = await db.fork();
  // A change that fails here has failed in the first run too, typically because the table exists.
  for (const { method, input } of changes) await fork[method as 'createTable'](input as never).catch(() => undefined);
  return fork;
}
