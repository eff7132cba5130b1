// The workloads that run in isolates: cold gets, overwrites and cleanups, and gets beside other work that is due.

import { setTimeout as sleep } from 'node:timers/promises';
import { summary } from '../rounds.mjs';
import { countOf, EXPIRING, keyOf, markersOf, overwriteBatches } from './function/data.mjs';
import { hours, megabytes, milliseconds } from './tables.mjs';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** When a cleanup is due after a deletion, and when docs/reference/guarantees.md promises the erasure. */
const DAILY = { dueMs: 20 * HOUR_MS, limitMs: 24 * HOUR_MS };
const MONTHLY = { dueMs: 27 * DAY_MS, limitMs: 30 * DAY_MS };
const SMALL_TABLE_MB = 8;
const OBSOLETE_SHARE = 0.03;
const COLD_GETS = 5;
const PERIODS = 10;
/** A phase ends early after so many unsuccessful requests. */
const FAILURES_MAX = 10;
/** A cleanup that has ended without erasing the markers gets so many further requests. */
const LATE_REQUESTS_MAX = 5;
/** One of so many requests is slow, beginning with the first of a phase. */
const SLOW_PERIOD = 10;
/** The requests beside a sweep or a backfill. */
const DUE_REQUESTS_MAX = 20;
const GET_PAUSE_MS = 250;
const BATCH_KEYS = 98;
const VISIT_HOURS = [9, 13, 17];
const FROZEN_AFTER_MS = 500;

const isSlowAt = (index) => index % SLOW_PERIOD === 0;
const get = (plan, index) => ({ call: 'get', inputs: [keyOf(index % countOf(plan.dataSet, plan.megabytes))] });

/** The median CPU time. */
export async function coldGet({ supervisor, plan }, count = COLD_GETS) {
  const times = [];
  for (let index = 0; index < count; index += 1) {
    const { isOk, cpuMs } = await supervisor.request({ ...get(plan, index), skipsStatus: true });
    supervisor.drop();
    times.push(isOk ? cpuMs : Number.POSITIVE_INFINITY);
  }
  supervisor.log(`cold get: ${times.map(milliseconds).join(', ')}`);
  return summary(times).median;
}

/** Returns the peaks of each tenth of the writes, and the share of them that was acknowledged. */
export async function overwrite({ supervisor, observer, plan }) {
  const total = countOf(plan.dataSet, plan.overwriteMb);
  const [periods, slow] = [[], []];
  let [sent, acknowledged, failures, samples] = [0, 0, 0, []];
  let index = 0;
  for (const inputs of overwriteBatches(plan)) {
    const put = { call: 'put', inputs };
    // As a handler that stores the answer of a language model.
    const request = isSlowAt(index) ? { ...get(plan, index), isSlow: true, last: put } : put;
    index += 1;
    const { isOk, waited, runs = 0, cpuMs } = await supervisor.request(request);
    samples.push({ runs, cpuMs, logBytes: await observer.logBytes() });
    sent += inputs.length;
    if (!isOk) failures += 1;
    else if (waited) slow.push(waited.then(({ killedBy, error }) => (killedBy || error ? 0 : inputs.length)));
    else acknowledged += inputs.length;
    if (sent * PERIODS < total * (periods.length + 1) && failures < FAILURES_MAX) continue;
    const peak = (field) => Math.max(...samples.map((sample) => sample[field]));
    periods.push({ logBytes: peak('logBytes'), runs: peak('runs') });
    const columns = [
      `log ${megabytes(peak('logBytes'))}`,
      `${peak('runs')} runs`,
      `request ${milliseconds(peak('cpuMs'))}`,
      `stored ${megabytes(await observer.storedBytes())}`,
      `isolate ${supervisor.totals.isolates}`,
    ];
    supervisor.log(`${((plan.overwriteMb * sent) / total).toFixed(1)} MB of overwrites: ${columns.join(', ')}`);
    samples = [];
    if (failures === FAILURES_MAX) break;
  }
  for (const count of await Promise.all(slow)) acknowledged += count;
  await supervisor.drain();
  return { periods, share: acknowledged / total };
}

/** Deletes the markers of `name`, and sends gets from when their cleanup is due. Its times count from the deletion. */
export async function cleanUp({ supervisor, observer, plan }, name, overwrittenMb) {
  const isDaily = plan.megabytes <= SMALL_TABLE_MB || overwrittenMb >= OBSOLETE_SHARE * plan.megabytes;
  const { dueMs, limitMs } = isDaily ? DAILY : MONTHLY;
  const { text, entries } = markersOf(name);
  const isStored = observer.searchFor(text);
  if (!(await isStored())) throw new Error(`The search does not find the markers of ${name} before their deletion`);
  const deletedAt = supervisor.now();
  const deletion = { call: 'delete', inputs: entries.map(([key]) => key) };
  let failures = 0;
  while (failures < FAILURES_MAX && !(await supervisor.request(deletion)).isOk) failures += 1;
  await supervisor.drain();
  // No isolate may outlast the shift of the date.
  await supervisor.settle();

  const dueAt = supervisor.now() + dueMs;
  const before = await observer.head();
  const result = { limitMs, requests: 0, erasedMs: undefined, completedMs: undefined };
  let lateRequests = 0;
  while (result.completedMs === undefined && result.requests < plan.requestsMax && failures < FAILURES_MAX) {
    result.requests += 1;
    supervisor.advanceTo(dueAt + result.requests * plan.intervalSeconds * 1000);
    const isSlow = isSlowAt(result.requests - 1);
    const { isOk, cpuMs, runs } = await supervisor.request({ ...get(plan, result.requests), isSlow });
    if (!isOk) failures += 1;
    const state = await supervisor.drain();
    const elapsedMs = supervisor.now() - deletedAt;
    const { generation, isCleaning } = await observer.head();
    if (!result.erasedMs && !(await isStored())) result.erasedMs = elapsedMs;
    const hasEnded = !isCleaning && generation > before.generation;
    if (result.erasedMs && hasEnded) result.completedMs = elapsedMs;
    lateRequests = hasEnded ? lateRequests + 1 : 0;
    const columns = [
      `get ${milliseconds(cpuMs)}`,
      state,
      `${generation - before.generation} checkpoints${isCleaning ? ' (unfinished)' : ''}`,
      `${runs ?? '?'} runs`,
      `log ${megabytes(await observer.logBytes())}`,
      `stored ${megabytes(await observer.storedBytes())}`,
      `markers ${result.erasedMs ? 'erased' : 'stored'}`,
    ];
    supervisor.log(`${name}, ${hours(elapsedMs)}: ${columns.join(', ')}`);
    if (lateRequests > LATE_REQUESTS_MAX) break;
  }
  return result;
}

/** Sends requests an interval apart, each to a new isolate, until the table's description `isDone`. Returns the last description. */
async function besideDueWork({ supervisor, plan }, first, isDone, progressOf) {
  let [requests, described] = [0];
  while (requests < Math.min(plan.requestsMax, DUE_REQUESTS_MAX) && !(described && isDone(described))) {
    const request = requests === 0 ? first : get(plan, requests);
    const { cpuMs, table } = await supervisor.request({ ...request, isSlow: isSlowAt(requests), describes: true });
    requests += 1;
    described = table ?? described;
    const state = await supervisor.drain();
    supervisor.log(`${request.call} ${milliseconds(cpuMs)}, ${table ? progressOf(table) : 'no response'}, ${state}`);
    supervisor.advanceTo(supervisor.now() + plan.intervalSeconds * 1000);
  }
  return described ? progressOf(described) : 'unknown';
}

const expireKeys = (supervisor) => supervisor.advanceTo(Date.now() + 2 * EXPIRING.ttlMs);

/** Returns the progress that the last request has seen. */
export function sweep(context) {
  const { supervisor, plan } = context;
  expireKeys(supervisor);
  const left = ({ ItemCount }) => ItemCount - countOf(plan.dataSet, plan.megabytes);
  const progressOf = (table) => `${EXPIRING.count - left(table)} keys deleted`;
  return besideDueWork(context, get(plan, 0), (table) => left(table) === 0, progressOf);
}

/** The same for an index that the first request adds. */
export function backfill(context) {
  const statusOf = (table) => table.GlobalSecondaryIndexes?.[0]?.IndexStatus;
  const first = { call: 'addIndex', inputs: ['ByCustomer'] };
  const progressOf = (table) => `index \`${statusOf(table)}\``;
  return besideDueWork(context, first, (table) => statusOf(table) === 'ACTIVE', progressOf);
}

/** Sends one get after another while a slow request waits. Returns the longest elapsed time, without the first cold start. */
export async function longestGet({ supervisor, wire, plan }) {
  expireKeys(supervisor);
  const request = { ...get(plan, 0), skipsStatus: true };
  await supervisor.request({ ...request, isSlow: true });
  const gets = [];
  for (const end = performance.now() + plan.waitSeconds * 1000; performance.now() < end; await sleep(GET_PAUSE_MS)) {
    const [sentAt, { isolates }] = [performance.now(), supervisor.totals];
    let response;
    const { roundTrips } = await wire.measure(async () => {
      response = await supervisor.request(request);
    });
    const ms = response.isOk ? performance.now() - sentAt : Number.POSITIVE_INFINITY;
    gets.push({ ms, roundTrips, isCold: supervisor.totals.isolates > isolates });
  }
  gets.sort((a, b) => b.ms - a.ms);
  const describe = ({ ms, roundTrips, isCold }) => `${milliseconds(ms)} (${roundTrips} round trips${isCold ? ', cold' : ''})`;
  supervisor.log(`the longest of ${gets.length} distant gets: ${gets.slice(0, 5).map(describe).join(', ')}`);
  return gets[0].ms;
}

/** Returns the statements of a BatchGetItem whose keys are spread over the table, after a cold get. */
export async function batchGet({ supervisor, wire, plan }) {
  await supervisor.request({ ...get(plan, 0), skipsStatus: true });
  const stride = Math.floor(countOf(plan.dataSet, plan.megabytes) / BATCH_KEYS);
  const keys = Array.from({ length: BATCH_KEYS }, (_, at) => keyOf(at * stride));
  let response;
  const { statements } = await wire.measure(async () => {
    response = await supervisor.request({ call: 'batchGet', inputs: [keys], skipsStatus: true });
  });
  return response.isOk ? statements : Number.POSITIVE_INFINITY;
}

/** Overwrites a few items, and then only reads for two weeks. Returns the openings of the second week, and how many of them have written. */
export async function onlyRead({ supervisor, observer, plan }) {
  async function visit(request) {
    const before = await observer.version();
    const { isOk } = await supervisor.request({ ...request, skipsStatus: true });
    if (!isOk) throw new Error('A request to the small store has failed');
    await sleep(FROZEN_AFTER_MS);
    await supervisor.settle();
    return before !== (await observer.version());
  }
  await visit({ call: 'put', inputs: [0, 1, 2].map((index) => [keyOf(index), 'overwritten']) });
  const start = supervisor.now();
  let writes;
  for (const week of [0, 1]) {
    writes = [];
    for (const day of [0, 1, 2, 3, 4]) {
      for (const hour of VISIT_HOURS) {
        supervisor.advanceTo(start + (7 * week + day) * DAY_MS + hour * HOUR_MS);
        writes.push(await visit(get(plan, day)));
      }
    }
    supervisor.log(`week ${week + 1}: ${writes.map((hasWritten) => (hasWritten ? 'write' : '-')).join(' ')}`);
  }
  return { openings: writes.length, writing: writes.filter(Boolean).length };
}
