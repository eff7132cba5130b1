// Runs batches of consecutive seeds until a deadline, and divides the time evenly between the workloads.

import { createHash } from 'node:crypto';

/** CI's seeds are below it. */
const SEED_MIN = 10_000;
/** The spread simulator gives seeds from 1,000,000 on another meaning. */
const SEED_CHOICES = 800_000;
const BATCH_MS_MAX = 60_000;
/** A batch whose seeds are slower than expected should still end before the deadline. */
const SHARE_OF_REMAINDER = 0.7;
/** Seeds differ a hundredfold in cost, so a batch is at most so many times the seeds that have run. A larger one could be taken for hung. */
const GROWTH_MAX = 4;

export const firstSeed = (commit, name) =>
  SEED_MIN + (createHash('sha256').update(`${commit} ${name}`).digest().readUInt32BE() % SEED_CHOICES);

/** The size of the next batch. The time of the last one includes its start-up, so batches approach `ms` from below. */
const countFor = ({ last }, ms) => (last === undefined ? 1 : Math.floor((ms * last.count) / Math.max(last.ms, 1)));

/**
 * `runBatch(workload, first, count, msLeft)` returns `{ failures, isComplete }`, and must do so within `msLeft`. A failure is the command
 * that repeats it. Returns `{ workload, first, count, spentMs, failures }` for each workload, where `count` has only the failed seeds of an
 * incomplete batch.
 */
export async function searchSeeds({ workloads, commit, durationMs, cores, runBatch, now = () => performance.now() }) {
  const deadline = now() + durationMs;
  // Each workload gets at least two turns.
  const batchMs = Math.min(BATCH_MS_MAX, (durationMs * cores) / workloads.length / 2);
  const states = workloads.map((workload) => {
    const first = firstSeed(commit, workload.name) + (workload.offset ?? 0);
    return { workload, first, next: first, count: 0, spentMs: 0, running: 0, failures: [] };
  });

  async function runNext() {
    const start = now();
    const msLeft = deadline - start;
    const fitting = (state) => countFor(state, msLeft * SHARE_OF_REMAINDER);
    const [state] = states
      .filter((candidate) => msLeft > 0 && fitting(candidate) > 0)
      .sort((a, b) => a.running - b.running || a.spentMs - b.spentMs);
    if (state === undefined) return false;
    const planned = Math.min(countFor(state, batchMs), GROWTH_MAX * state.count);
    const [first, count] = [state.next, Math.min(fitting(state), Math.max(1, planned))];
    state.next += count;
    state.running += 1;
    const { failures, isComplete } = await runBatch(state.workload, first, count, msLeft);
    state.running -= 1;
    state.last = { count, ms: now() - start };
    state.spentMs += state.last.ms;
    state.failures.push(...failures);
    state.count += isComplete ? count : failures.length;
    return true;
  }

  const drain = async () => {
    while (await runNext());
  };
  await Promise.all(Array.from({ length: cores }, drain));
  return states.map(({ workload, first, count, spentMs, failures }) => ({ workload, first, count, spentMs, failures }));
}
