// The order and the priority in which the test commands run their suites.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Cores } from '../../../scripts/lib/cores.mjs';
import { NodeTests } from '../../../scripts/lib/node-tests.mjs';
import { summary } from '../../../scripts/lib/tally.mjs';
import { MODELS, planOf } from '../../../scripts/lib/test-plan.mjs';
import { EXCLUSIVE, LONG, runStages, SIMULATED, stagesOf } from '../../../scripts/lib/test-schedule.mjs';
import { temporaryDirectory } from '../support/layouts.mjs';

const nameOf = ({ suite, lane }) => `${suite} ${lane}`;

test('each test of a plan is in one stage', () => {
  for (const plan of [planOf('quick'), planOf('extended'), planOf('all', ['runtimes']), planOf('all', ['fuzz'])]) {
    assert.deepEqual(
      stagesOf(plan)
        .flatMap(({ tests }) => tests)
        .sort(),
      Object.values(plan).flat().sort(),
    );
  }
  const all = Object.values(planOf('all')).flat();
  for (const file of [...LONG, ...EXCLUSIVE, ...SIMULATED]) assert.ok(all.includes(file), file);
});

test('a single suite runs in the foreground, with its long files first', () => {
  const stages = stagesOf(planOf('all', ['js']));
  assert.deepEqual([stages.map(nameOf), stages[0].tests.slice(0, MODELS.length)], [['js foreground'], MODELS.toSorted()]);
});

test('the background overlaps all but the exclusive tests, and its timeout starts after the foreground', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const running = new Set();
  const run = async (stage, signal) => {
    const overlapping = [...running.add(stage)].map(nameOf).join(', ');
    t.mock.timers.tick(3_600_000);
    await (stage.lane === 'background' && once(signal, 'abort'));
    running.delete(stage);
    return overlapping;
  };
  const results = runStages(stagesOf(planOf('extended', ['rust', 'js', 'runtimes'])), run, () => new Promise(() => {}));
  await nextTurn();
  assert.equal(running.size, 2);
  t.mock.timers.tick(3_600_000);
  assert.deepEqual(await results, [
    'rust background',
    'rust background, js background',
    'rust background, js background, js foreground',
    'rust background, js background, runtimes foreground',
    'runtimes exclusive',
  ]);
});

test('a suite overlaps the last files of the previous one, but not the exclusive tests', async () => {
  const ends = new Map();
  const run = (stage) => new Promise((end) => ends.set(nameOf(stage), end));
  let startLast;
  runStages(stagesOf(planOf('all', ['runtimes', 'console'])), run, () => new Promise((resolve) => (startLast = resolve)));
  const started = [ends.size];
  for (const ended of [undefined, undefined, 'console foreground', 'runtimes foreground']) {
    await nextTurn((ends.get(ended) ?? startLast)());
    started.push(ends.size);
  }
  assert.deepEqual(started, [1, 2, 2, 2, 3]);
});

test('more files than cores start only while a core is idle, and at most twice as many', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  let idleMs = 0;
  const [cores, ends] = [new Cores(2, () => idleMs), []];
  for (let file = 0; file < 6; file += 1) cores.run(() => new Promise((end) => ends.push(end)));
  const started = [];
  for (const ms of [100, 900, 100, 900, 900]) {
    idleMs += ms;
    await nextTurn(t.mock.timers.tick(1_000));
    started.push(ends.length);
  }
  assert.deepEqual(started.splice(0), [2, 3, 3, 4, 4]);
  for (const end of ends) {
    await nextTurn(end());
    started.push(ends.length);
  }
  assert.deepEqual(started, [4, 4, 5, 6, 6, 6]);
});

const skip = process.platform === 'win32' && 'not applicable: Windows has no nice';

test('a background file has the lowest priority, and is stopped and fails at the timeout', { skip }, async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const file = join(await temporaryDirectory(t), 'hanging.test.cjs');
  await writeFile(
    file,
    `require('net').connect(${server.address().port}, '127.0.0.1').write(String(require('os').getPriority()));`,
  );
  const deadline = new AbortController();
  const counts = new NodeTests(() => {}).runInBackground([file], { NODE_TEST_CONTEXT: undefined }, deadline.signal);
  const [socket] = await once(server, 'connection');
  const [priority] = await once(socket, 'data');
  deadline.abort();
  await once(socket, 'close');
  assert.ok(Number(priority) >= 19);
  assert.equal(summary(await counts), '0 passed, 1 failed, 0 skipped');
});
