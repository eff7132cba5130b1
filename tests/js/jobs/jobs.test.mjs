// `Jobs` with the timer waker, in virtual time.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';

const { NEVER } = await load('database/jobs/job.js');
const { Jobs } = await load('database/jobs/jobs.js');
const { TimerWaker, requestWaker } = await load('database/jobs/wakers.js');

const HOUR_MS = 3_600_000;
const KIND = { name: 'upload', backoff: { first: 1_000, max: 4_000 } };
const pass = (ms) => host.until(host.sleep(ms));

/** A job that has failed once, and keeps failing. `times` has its attempts. */
function failing(jobs, kind = KIND) {
  const times = [];
  const job = jobs.add(kind, {
    step() {
      times.push(host.elapsed);
      throw new Error('down');
    },
  });
  job.fail(new Error('down'));
  return { job, times };
}

beforeEach(() => host.reset(0));

for (const stepMs of [0, HOUR_MS, -HOUR_MS]) {
  test(`a backoff doubles up to its limit, with a clock step of ${stepMs} ms`, async () => {
    const { job, times } = failing(new Jobs(new TimerWaker(true)));
    host.moveClock(stepMs);
    assert.equal(job.runIfDue(), undefined);
    await pass(12_000);
    assert.deepEqual(times, [1_000, 3_000, 7_000, 11_000]);
    assert.deepEqual(job.status(), { name: 'upload', state: 'retrying', failures: 5, error: 'down', dueAt: host.now + 3_000 });
    job.succeed();
    await pass(HOUR_MS);
    assert.deepEqual([times.length, job.status()], [4, undefined]);
  });
}

test('a stored deadline follows the date in both directions', async () => {
  let deadline = host.now + HOUR_MS;
  new Jobs(new TimerWaker(true)).add(KIND, { waitMs: () => deadline - Date.now(), step: () => (deadline = NEVER) }).update();
  host.moveClock(-24 * HOUR_MS);
  await pass(2 * HOUR_MS);
  assert.notEqual(deadline, NEVER);
  host.moveClock(24 * HOUR_MS);
  await pass(600_001);
  assert.equal(deadline, NEVER);
});

test('a stored backoff is cut to its limit, because the clock may have been ahead', () => {
  const { job } = failing(new Jobs(requestWaker));
  job.fail('down', 9, HOUR_MS);
  assert.equal(job.waitMs, 4_000);
});

test('a step that hangs is not started again, and delays no other job', async () => {
  const jobs = new Jobs(new TimerWaker(true));
  let steps = 0;
  const step = () => {
    steps += 1;
    return slow.run();
  };
  const slow = jobs.add(KIND, { waitMs: () => 0, step });
  slow.update();
  const { times } = failing(jobs);
  await pass(3_500);
  void slow.runIfDue();
  assert.deepEqual([steps, slow.status().state, times], [1, 'running', [1_000, 3_000]]);
});

test('closing a scope ends only its jobs', async () => {
  const jobs = new Jobs(new TimerWaker(true));
  const scope = jobs.scope();
  const [outer, inner] = [failing(jobs), failing(scope)];
  scope.close();
  inner.job.fail(new Error('late'));
  await pass(2_000);
  assert.deepEqual([outer.times, inner.times, jobs.all.size], [[1_000], [], 1]);
});

test('a job without a wake-up waits for a request', async () => {
  const jobs = new Jobs(new TimerWaker(false));
  const urgent = { ...KIND, isUrgent: true };
  const all = [failing(jobs, urgent), failing(jobs), failing(new Jobs(requestWaker), urgent)];
  await pass(2_000);
  for (const { job } of all) await job.runIfDue();
  assert.deepEqual(
    all.map(({ times }) => times),
    [[1_000], [2_000], [2_000]],
  );
});
