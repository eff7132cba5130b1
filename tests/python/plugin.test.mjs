// pytest-snowglobe, installed from its wheel into a clean virtual environment. The project under test has the files of
// docs/guide/testing-other-languages.md and those of the folder `plugin`.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { cli } from '../support/package.mjs';

const python = process.env.PLUGIN_PYTHON ?? fileURLToPath(new URL('../../.tools/python-plugin/bin/python', import.meta.url));
const guide = await readFile(new URL('../../docs/guide/testing-other-languages.md', import.meta.url), 'utf8');
const PYTEST = [python, '-m', 'pytest', '-q', '-p', 'no:cacheprovider'];

let folder;
before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'snowglobe-pytest-'));
  await cp(new URL('plugin', import.meta.url), folder, { recursive: true });
  for (const [, code, file] of guide.matchAll(/^```python\n(# (\S+)\n[\s\S]*?)^```$/gm))
    await writeFile(join(folder, file), code);
});
after(() => rm(folder, { recursive: true, force: true }));

/** Starts a program in the project, with no AWS configuration but a dummy key and an endpoint where nobody listens. */
function start(t, [program, ...args], more) {
  const env = {
    PATH: dirname(process.execPath),
    HOME: folder,
    AWS_ACCESS_KEY_ID: 'dummy',
    AWS_SECRET_ACCESS_KEY: 'dummy',
    AWS_ENDPOINT_URL: 'http://127.0.0.1:1',
    AWS_EC2_METADATA_DISABLED: 'true',
    ...more,
  };
  const child = spawn(program, args, { cwd: folder, env, timeout: 300_000 });
  t.after(() => child.kill('SIGKILL'));
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  return { child, ended: once(child, 'close').then(([code]) => ({ code, output })) };
}

async function outcomesOf(t, ...args) {
  const OUTCOMES = join(folder, `${t.name.replaceAll(/\W/g, '')}.json`);
  const { code, output } = await start(t, [...PYTEST, '-p', 'outcomes', ...args], { OUTCOMES }).ended;
  assert.ok(code === 0 || code === 1, output);
  return { code, output, outcomes: JSON.parse(await readFile(OUTCOMES, 'utf8')) };
}

describe('pytest-snowglobe', { concurrency: 2 }, () => {
  test('copies, seeds and shake', async (t) => {
    const { outcomes, output } = await outcomesOf(t);
    const [, cause, reproduction] = /^```text\n(The scenario .*)\n(To reproduce.*)$/m.exec(guide);
    const failures = {
      test_restock: [cause, reproduction, 'AssertionError', 'read with ConsistentRead=True'],
      // On a busy machine, the threads may collide without a fault.
      test_wrong_race: [/test_shaken\.py:\d+ (\(.*\) )?(comes after|is late)|without any fault/, "Decimal('2') == 1"],
      test_wrong_counter: [/the Update at test_shaken\.py:\d+ is sent twice/],
      test_wrong_replayed: [cause],
      test_wrong_plan: ['SnowglobeError: plan is [{"request":0}]; it must be'],
      test_wrong_without_faults: ['fails without any fault: Failed: DID NOT RAISE'],
      test_wrong_kind: ['cannot rerun a unittest.TestCase'],
    };
    assert.equal(Object.keys(outcomes).length, 27, output);
    for (const [id, { outcome, message }] of Object.entries(outcomes)) {
      const name = id.split('::').at(-1);
      assert.equal(outcome, name in failures ? 'failed' : name === 'test_skipped' ? 'skipped' : 'passed', `${id}: ${message}`);
      for (const part of failures[name] ?? []) assert.ok(part.test?.(message) ?? message.includes(part), `${id}: ${message}`);
    }
  });

  test('under pytest-xdist, each worker has its own database', async (t) => {
    const { outcomes, output } = await outcomesOf(t, '-n', '2', '--ignore', 'test_shaken.py');
    const failed = Object.entries(outcomes).filter(([, { outcome }]) => outcome !== 'passed');
    assert.deepEqual(
      failed.map(([id]) => id),
      ['test_restock.py::test_restock'],
      output,
    );
    assert.match(failed[0][1].message, /the Get at shop\.py:9 is older/);
    const names = new Set(Object.values(outcomes).flatMap(({ endpoint }) => endpoint?.split('/').at(-1) ?? []));
    assert.ok(names.size > 0 && [...names].every((name) => /^gw[01]$/.test(name)), [...names].join());
  });

  test('it sets missing credentials, and its server dies with pytest after SIGKILL', async (t) => {
    const body = 'print(snowglobe.endpoint, os.environ["AWS_ACCESS_KEY_ID"], flush=True); time.sleep(300)';
    await writeFile(join(folder, 'hangs.py'), `import os, time\ndef test(snowglobe): ${body}\n`);
    const { child } = start(t, [...PYTEST, '--noconftest', '-s', 'hangs.py'], { AWS_ACCESS_KEY_ID: undefined });
    const [line] = await once(createInterface({ input: child.stdout }), 'line');
    const [endpoint, key] = line.split(' ');
    assert.equal(key, 'local');
    const socket = connect(new URL(endpoint).port, '127.0.0.1').on('error', () => {});
    t.after(() => socket.destroy());
    await once(socket, 'connect');
    child.kill('SIGKILL');
    await new Promise((resolve) => socket.resume().on('close', resolve));
    await assert.rejects(fetch(endpoint), /fetch failed/);
  });

  test('without Node, it says what is missing', async (t) => {
    const { code, output } = await start(t, PYTEST, { PATH: folder }).ended;
    assert.equal(code, 4);
    assert.match(output, /needs Node\.js 26 or later on PATH/);
  });

  test('under `snowglobe shake`, it reports the lines to the command', async (t) => {
    // The seed makes the first four requests.
    const plan = JSON.stringify([{ request: 6, olderThan: 5 }]);
    const { code, output } = await start(t, [
      process.execPath,
      cli,
      'shake',
      '--plan',
      plan,
      '--',
      ...PYTEST,
      'test_restock.py',
    ]).ended;
    assert.equal(code, 1);
    assert.match(output, /fails if the Get at shop\.py:9.* is older than the Put at shop\.py:8/);
  });
});
