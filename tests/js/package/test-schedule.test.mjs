// The order and the priority in which the test commands run their suites.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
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
  const results = runStages(stagesOf(planOf('extended', ['rust', 'js', 'runtimes'])), async (stage, signal) => {
    const overlapping = [...running.add(stage)].map(nameOf).join(', ');
    t.mock.timers.tick(3_600_000);
    await (stage.lane === 'background' && once(signal, 'abort'));
    running.delete(stage);
    return overlapping;
  });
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
