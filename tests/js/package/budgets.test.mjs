// The table of CPU time that CI prints.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { BUDGETS, budgetTable, groupOf } from '../../../scripts/lib/budgets.mjs';
import { temporaryDirectory } from '../support/layouts.mjs';

const MINUTE_MS = 60_000;

test('files are grouped by what they run on', () => {
  const files = ['js/model/model', 'js/kv/model', 'runtimes/tabs', 'runtimes/r2', 'console/grid', 'python/boto3'];
  assert.deepEqual(
    files.map((file) => groupOf(`tests/${file}.test.mjs`)),
    ['models', 'node', 'browsers', 'hosts', 'console', 'tools'],
  );
});

test('a row has the CPU time, the budget, and the time in which any of its processes ran', () => {
  const ran = (group, start, end, cpu) => ({
    group,
    startMs: start * MINUTE_MS,
    endMs: end * MINUTE_MS,
    cpuMs: cpu * MINUTE_MS,
  });
  const lines = budgetTable([ran('node', 1, 2, 1), ran('node', 0, 3, 1.5), ran('node', 5, 6, 0.5), ran('hosts', 0, 60, 99)]);
  const cells = (title) =>
    lines
      .find((line) => line.startsWith(title))
      .split(/ {2,}/)
      .slice(1);
  assert.deepEqual(cells(BUDGETS.node.title), ['3.0', String(BUDGETS.node.minutes), '4.0']);
  assert.deepEqual(cells(BUDGETS.hosts.title), ['99.0', String(BUDGETS.hosts.minutes), '60.0', 'over budget']);
  assert.equal(cells('Total')[0], '102.0');
});

const skip = process.platform !== 'linux' && 'not applicable: only Linux reports the CPU time of children';

test("an orphan's CPU time is charged to the group of its command", { skip }, async (t) => {
  const folder = await temporaryDirectory(t);
  const [CPU_LOG, busy] = [join(folder, 'log'), join(folder, 'busy.cjs')];
  writeFileSync(busy, 'while (process.cpuUsage().user < 300_000);');
  const module = (name) => new URL(`../../../scripts/lib/${name}.mjs`, import.meta.url);
  // The subshell does not wait for Node, and cat ends when that has exited.
  const input = `
    import { inGroup } from '${module('cpu-time')}';
    import { runCaptured } from '${module('run')}';
    await inGroup('browsers', () => runCaptured('sh', ['-c', '("$0" "$1" &) | cat', ...${JSON.stringify([process.execPath, busy])}]));`;
  execFileSync(process.execPath, ['--input-type=module'], { input, env: { ...process.env, CPU_LOG } });
  const [{ group, cpuMs }] = readFileSync(CPU_LOG, 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  assert.equal(group, 'browsers');
  assert.ok(cpuMs >= 280, `${cpuMs} ms`);
});
