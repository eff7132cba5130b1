// The checkout's commands when something is wrong with how they are called or with the machine: a sentence, and how to go on.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { failUnexpectedSkips, nodeCounts, nodeFailures, summary } from '../../../scripts/lib/tally.mjs';
import { releaseNotes } from '../../../scripts/release.mjs';

const script = (name) => fileURLToPath(new URL(`../../../scripts/${name}.mjs`, import.meta.url));
const run = (name, args, env) => {
  const { status, stderr } = spawnSync(process.execPath, [script(name), ...args], { encoding: 'utf8', env, timeout: 120_000 });
  return { status, stderr };
};

test('options that there are not', () => {
  for (const name of ['build', 'start', 'test']) {
    const { status, stderr } = run(name, ['--nothing'], process.env);
    assert.equal(status, 1, name);
    assert.match(stderr, /^\nUnknown option '--nothing'.*\nHint: CONTRIBUTING\.md lists the commands/);
  }
});

test('a suite and a level that there are not', () => {
  assert.match(
    run('test', ['nothing'], process.env).stderr,
    /There is no suite nothing\.\nHint: choose from rust, browser, fuzz/,
  );
  assert.match(run('build', ['--wasm-opt=x'], process.env).stderr, /--wasm-opt=x is not a level\.\nHint: use O0/);
});

test('a machine without Rust', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-scripts-'));
  t.after(() => rm(folder, { recursive: true, force: true }));
  await symlink(process.execPath, join(folder, 'node'));
  const env = { PATH: folder, HOME: folder, SNOWGLOBE_CACHE: join(folder, 'cache'), WASM_TARGET_RUSTUP: '0' };
  const { status, stderr } = run('toolchain', ['--tests'], env);
  assert.equal(status, 1, stderr);
  // What is missed first depends on the machine: the target, or cargo for the tool that comes after it.
  assert.match(stderr, /\nHint: .*(Rust|rustup)/);
  assert.doesNotMatch(stderr, /^ +at /m, 'no stack');
});

test('in CI a skipped test fails, unless it is not applicable', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-scripts-'));
  t.after(() => rm(folder, { recursive: true, force: true }));
  const file = join(folder, 'skips.test.mjs');
  await writeFile(
    file,
    `import { test } from 'node:test';
    test('passes', () => {});
    test('no reason', { skip: true }, () => {});
    test('a missing tool', { skip: 'no browser' }, () => {});
    test('another platform', { skip: 'not applicable: Linux only' }, () => {});
    test('decided late', (t) => t.skip('not applicable: another version'));`,
  );
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  const { stdout } = spawnSync(process.execPath, ['--test', '--test-reporter=spec', file], { encoding: 'utf8', env });
  const counts = nodeCounts(stdout);
  assert.equal(summary(counts), '1 passed, 0 failed, 4 skipped');
  assert.equal(summary(failUnexpectedSkips(counts)), '1 passed, 2 failed, 2 skipped');
});

test('the end of a run names the tests that failed', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-failures-'));
  t.after(() => rm(folder, { recursive: true }));
  const file = join(folder, 'failing.test.mjs');
  await writeFile(file, "import test from 'node:test'; test('good', () => {}); test('bad', () => { throw Error('cause'); });");
  const { stdout } = spawnSync(process.execPath, ['--test', '--test-reporter=spec', file], { encoding: 'utf8', env: {} });
  const failures = nodeFailures(stdout);
  assert.equal(failures.length, 1);
  assert.match(failures[0], /failing\.test\.mjs.*bad.*cause/s);
});

test('the manifests and the changelog agree on the version', async () => {
  const { version } = JSON.parse(await readFile(new URL('../../../package.json', import.meta.url), 'utf8'));
  const notes = releaseNotes(version);
  assert.match(notes, /^- /m);
  assert.doesNotMatch(notes, /^## /m, 'only this version');
  assert.match(run('release', ['v999.0.0'], process.env).stderr, /package\.json has version [\d.]+, not 999\.0\.0/);
});
