// npm run test:seeds -- [--minutes N] [NAME...]: runs the simulators, the models and the workerd histories on fresh seeds, on all cores.
// The seeds derive from the commit. The minutes start when the build is done.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { build, buildKind, buildOptions } from './build.mjs';
import { native } from './lib/checks.mjs';
import { root } from './lib/paths.mjs';
import { ask, logOf, run } from './lib/run.mjs';
import { searchSeeds } from './lib/seed-search.mjs';
import { commandLine, failuresIn, workloadsOf } from './lib/seeded-workloads.mjs';
import { main, StepFailed, say, seconds } from './lib/terminal.mjs';
import { ensureRuntimes } from './setup/npm.mjs';

const MINUTES = '10';
/** A batch is planned for a minute at most. */
const HUNG_MS = 300_000;
/** The variables that would change what a workload runs. */
const SELECTORS = /^(SIM_|MODEL_|CANARY_LOG$|TEST_SCALE$|NODE_TEST_CONTEXT$)/;

const running = new Set();

/** Also stops its workerd and its other descendants. */
function killGroup(child) {
  try {
    process.kill(-child.pid, 'SIGKILL');
  } catch {
    // The group has ended, or this is Windows.
    child.kill('SIGKILL');
  }
}

/** Returns the executable of each simulator. Calling cargo for each batch would compile any edit in the middle of the run. */
async function buildSimulators(targets) {
  if (targets.length === 0) return {};
  const args = ['test', '--no-run', ...native, ...targets.map((target) => `--test=${target}`)];
  await run('simulators: compile', 'cargo', args, { hint: 'fix the error above.' });
  const messages = ask('cargo', [...args, '--message-format=json'], { cwd: root }).split('\n');
  const artifacts = messages.map((line) => JSON.parse(line)).filter(({ executable }) => executable);
  return Object.fromEntries(artifacts.map(({ target, executable }) => [target.name, executable]));
}

/** Returns `{ code, output }`. The code is null if the command was stopped. */
async function execute(program, args, env, timeoutMs) {
  const child = spawn(program, args, { cwd: root, env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  running.add(child);
  const timer = setTimeout(killGroup, timeoutMs, child);
  child.on('exit', () => killGroup(child));
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (chunk) => {
      output += chunk;
    });
  }
  const [code] = await once(child, 'close');
  clearTimeout(timer);
  running.delete(child);
  return { code, output };
}

const batchRunner = (executables, commonEnv) => async (workload, first, count, msLeft) => {
  const [env, words] = workload.command(first, count);
  const [program, ...args] = workload.target
    ? [executables[workload.target], ...words.slice(words.indexOf(workload.target) + 1).filter((word) => word !== '--')]
    : [process.execPath, ...words.slice(1)];
  const start = performance.now();
  const { code, output } = await execute(program, args, { ...commonEnv, ...env }, Math.min(msLeft, HUNG_MS));
  const isCutOff = code === null && performance.now() - start >= msLeft - 1;
  const failures = code === 0 ? [] : failuresIn(workload, output);
  // A crash or a hang names no seed.
  if (code !== 0 && !isCutOff && failures.length === 0) failures.push(commandLine(workload, first, count));
  if (failures.length > 0) {
    const log = logOf(`seeds ${workload.name} ${first}`);
    mkdirSync(dirname(log), { recursive: true });
    writeFileSync(log, output);
    const hung = code === null && !isCutOff ? `: stopped after ${seconds(performance.now() - start)}` : '';
    say(`✗ ${workload.name}${hung} (${log})\n  ${failures.join('\n  ')}`);
  } else if (!isCutOff) say(`✓ ${workload.name}: ${count} from ${first} (${seconds(performance.now() - start)})`);
  return { failures, isComplete: code !== null };
};

const seedCount = (count) => `${count} ${count === 1 ? 'seed' : 'seeds'}`;

function printResults(results) {
  const width = Math.max(...results.map(({ workload }) => workload.name.length));
  console.log();
  for (const { workload, first, count, spentMs, failures } of results) {
    const mark = failures.length > 0 ? '✗' : count > 0 ? '✓' : '-';
    const seeds = (count > 0 ? `${seedCount(count)} from ${String(first).padEnd(7)}` : 'no time for a seed').padStart(25);
    console.log(`${mark} ${workload.name.padEnd(width)} ${seeds} ${seconds(spentMs).padStart(12)}`);
  }
  const failures = results.flatMap((result) => result.failures);
  if (failures.length > 0)
    console.log(`\nTo repeat each failure (after an edit, run \`npm run build\` first):\n${failures.join('\n')}`);
  console.log(`\n${seedCount(results.reduce((sum, { count }) => sum + count, 0))} run, ${failures.length} failed`);
}

await main(async () => {
  const { values, positionals } = parseArgs({
    options: { ...buildOptions, minutes: { type: 'string', default: MINUTES } },
    allowPositionals: true,
  });
  if (!/^\d*\.?\d+$/.test(values.minutes) || Number(values.minutes) === 0) {
    throw new StepFailed(`--minutes needs a positive number, not ${values.minutes}.`, 'for example, --minutes 30.');
  }
  const workloads = workloadsOf(positionals);
  const commit = ask('git', ['rev-parse', 'HEAD'], { cwd: root });
  if (commit === undefined) throw new StepFailed('The seeds derive from the commit.', 'run this in a git checkout.');

  if (workloads.some(({ target }) => target === undefined)) await build(buildKind(values));
  if (workloads.some(({ name }) => name.startsWith('workerd/'))) await ensureRuntimes();
  const executables = await buildSimulators([...new Set(workloads.flatMap(({ target }) => target ?? []))]);

  // A batch that is stopped cannot remove its files.
  const TMPDIR = mkdtempSync(join(tmpdir(), 'snowglobe-'));
  process.on('exit', () => {
    running.forEach(killGroup);
    rmSync(TMPDIR, { recursive: true, force: true, maxRetries: 3 });
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(130));
  const inherited = Object.entries(process.env).filter(([name]) => !SELECTORS.test(name));
  const env = { ...Object.fromEntries(inherited), TMPDIR, TEST_SHARED: TMPDIR, NODE_EXTRA_CA_CERTS: undefined };

  say(`Running the seeds of ${commit.slice(0, 8)} for ${values.minutes} min`);
  const results = await searchSeeds({
    workloads,
    commit,
    durationMs: Number(values.minutes) * 60_000,
    cores: availableParallelism(),
    runBatch: batchRunner(executables, env),
  });
  printResults(results);
  if (results.some(({ failures }) => failures.length > 0)) return 1;
  if (results.every(({ count }) => count === 0)) throw new StepFailed('No seed has ended in time.', 'raise --minutes.');
  return 0;
});
