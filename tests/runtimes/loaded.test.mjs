// `loaded()` in the test runners of Bun and Deno, where an application's AWS SDK client finds a server.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { HOOKS, writeNotes } from '../support/notes-project.mjs';
import { packedProject } from '../support/packed.mjs';

const run = promisify(execFile);
const program = (path) => fileURLToPath(new URL(`node_modules/${path}`, import.meta.url));

let packed;
before(async () => {
  packed = await packedProject();
  const bun = `import { afterAll, afterEach, beforeAll, describe, expect, test } from 'bun:test';
    const same = (seen, wanted) => expect(seen).toEqual(wanted);`;
  const deno = `import { deepStrictEqual as same } from 'node:assert';
    const { test } = Deno;`;
  await writeNotes(packed.project, {
    'bun-1.test.js': [bun, ''],
    'bun-2.test.js': [bun, HOOKS],
    'deno-1.test.js': [deno, ''],
    'deno-2.test.js': [deno, ''],
  });
  await writeFile(
    join(packed.project, 'deno-3.test.js'),
    `import { db } from './setup.js';
    for (const name of ['a', 'b']) {
      Deno.test(name, async () => {
        await db.putItem({ TableName: 'Note', Item: { id: { S: name } } });
        if ((await db.scan({ TableName: 'Note' })).Count !== 1) throw new Error('not a copy of its own');
      });
    }`,
  );
});
after(() => packed.remove());

/** All that a runner prints, whatever comes of its tests. */
async function printed(command, ...args) {
  const env = { ...process.env, DENO_DIR: join(packed.project, '.deno'), DENO_NO_UPDATE_CHECK: '1', NO_COLOR: '1' };
  delete env.NODE_OPTIONS;
  const { stdout, stderr } = await run(command, args, { cwd: packed.project, env, timeout: 120_000 }).catch((error) => error);
  return stdout + stderr;
}

const bun = (...files) => printed(program('.bin/bun'), 'test', '--timeout=60000', ...files.map((file) => `./${file}`));

test('Bun', async () => {
  assert.match(await bun('bun-2.test.js'), /^ 4 pass\n 0 fail$/m);
});

test('Bun, with a file that is loaded before all tests', async () => {
  await writeFile(join(packed.project, 'bunfig.toml'), '[test]\npreload = ["./setup.js"]\n');
  assert.match(await bun('bun-1.test.js', 'bun-2.test.js'), /^ 6 pass\n 0 fail$/m);
});

test('Deno', async () => {
  const deno = [program('.bin/deno'), 'test', '--no-prompt', '--no-check', '--node-modules-dir=manual'];
  assert.match(await printed(...deno, '--allow-all', 'deno-1.test.js', 'deno-2.test.js'), /4 passed \| 0 failed/);
  // Without clients that look for an endpoint, nothing has to be allowed.
  assert.match(await printed(...deno, 'deno-3.test.js'), /2 passed \| 0 failed/);
});
