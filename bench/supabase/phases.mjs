// The workloads that run in isolates: cold gets, overwrites and cleanups.

import { summary } from '../rounds.mjs';
import { countOf, keyOf, markersOf, overwriteBatches } from './function/data.mjs';
import { hours, megabytes, milliseconds } from './tables.mjs';

const HOUR_MS = 3_600_000;
/** When a cleanup is due after a deletion, and when docs/reference/guarantees.md promises the erasure. */
const DAILY = { dueMs: 20 * HOUR_MS, limitMs: 24 * HOUR_MS };
const MONTHLY = { dueMs: 27 * 24 * HOUR_MS, limitMs: 30 * 24 * HOUR_MS };
const SMALL_TABLE_MB = 8;
const OBSOLETE_SHARE = 0.03;
const COLD_GETS = 5;
const PERIODS = 10;
/** A phase ends early after so many unsuccessful requests. */
const FAILURES_MAX = 10;

const get = (plan, index) => ({ call: 'get', inputs: [keyOf(index % countOf(plan.dataSet, plan.megabytes))] });

/** The median CPU time. */
export async function coldGet({ supervisor, plan }, count = COLD_GETS) {
  const times = [];
  for (let index = 0; index < count; index += 1) {
    const { isOk, cpuMs } = await supervisor.request({ ...get(plan, index), skipsStatus: true });
    await supervisor.drop();
    times.push(isOk ? cpuMs : Number.POSITIVE_INFINITY);
  }
  console.log(`  cold get: ${times.map(milliseconds).join(', ')}`);
  return summary(times).median;
}

/** Returns the peaks of each tenth of the writes, and the share of them that was acknowledged. */
export async function overwrite({ supervisor, observer, plan }) {
  const total = countOf(plan.dataSet, plan.overwriteMb);
  const periods = [];
  let [sent, acknowledged, failures, samples] = [0, 0, 0, []];
  for (const inputs of overwriteBatches(plan)) {
    const { isOk, runs = 0, cpuMs } = await supervisor.request({ call: 'put', inputs });
    samples.push({ runs, cpuMs, logBytes: await observer.logBytes() });
    sent += inputs.length;
    if (isOk) acknowledged += inputs.length;
    else failures += 1;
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
    console.log(`  ${((plan.overwriteMb * sent) / total).toFixed(1)} MB of overwrites: ${columns.join(', ')}`);
    samples = [];
    if (failures === FAILURES_MAX) break;
  }
  await supervisor.drain(observer.isIdle);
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
  await supervisor.drain(observer.isIdle);

  const dueAt = supervisor.now() + dueMs;
  const before = await observer.head();
  const result = { limitMs, requests: 0, erasedMs: undefined, completedMs: undefined };
  while (result.completedMs === undefined && result.requests < plan.requestsMax && failures < FAILURES_MAX) {
    result.requests += 1;
    supervisor.advanceTo(dueAt + result.requests * plan.intervalSeconds * 1000);
    const { isOk, cpuMs, runs } = await supervisor.request(get(plan, result.requests));
    if (!isOk) failures += 1;
    const ending = await supervisor.drain(observer.isIdle);
    const elapsedMs = supervisor.now() - deletedAt;
    const { generation, isCleaning } = await observer.head();
    if (!result.erasedMs && !(await isStored())) result.erasedMs = elapsedMs;
    if (result.erasedMs && !isCleaning && generation > before.generation) result.completedMs = elapsedMs;
    const columns = [
      `get ${milliseconds(cpuMs)}`,
      `dropped (${ending})`,
      `${generation - before.generation} checkpoints${isCleaning ? ' (unfinished)' : ''}`,
      `${runs ?? '?'} runs`,
      `log ${megabytes(await observer.logBytes())}`,
      `stored ${megabytes(await observer.storedBytes())}`,
      `markers ${result.erasedMs ? 'erased' : 'stored'}`,
    ];
    console.log(`  ${name}, ${hours(elapsedMs)}: ${columns.join(', ')}`);
  }
  return result;
}
