// A call on a key-value store inside its own transaction, in Bun and Deno. kv.test.mjs has workerd and Chromium.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expectedOutcomes } from '../js/kv/nested-calls.mjs';
import { packedProject } from '../support/packed.mjs';

const PROGRAM = `
  import { Snowglobe } from 'snowglobe';
  import { kvTable, openKv } from 'snowglobe/kv';
  import { nestedCalls } from './nested-calls.mjs';
  const db = await Snowglobe.open({ storage: 'memory', template: kvTable });
  const outcomes = await nestedCalls(() => openKv(db));
  const kv = openKv(db);
  const watcher = new Promise((resolve) => kv.watch('a', (value) => value && resolve(kv.increment('seen'))));
  const put = () => db.documentClient().put({ TableName: kvTable.TableName, Item: { pk: 'a', sk: 'a', val: 1 } });
  await kv.get('a');
  console.log(JSON.stringify([outcomes, await kv.transaction(() => put().then(() => watcher))]));
  await db.close();`;

const DENO = ['run', '--no-prompt', '--node-modules-dir=manual'];
const HOSTS = {
  Bun: ['.bin/bun', 'run'],
  Deno: ['.bin/deno', ...DENO],
  // Only the packages for one platform are installed.
  ...(process.platform === 'linux' &&
    process.arch === 'x64' && {
      'Deno 2.1': ['deno-2.1/deno', ...DENO, '--allow-read=.', '--allow-env'],
    }),
};

let packed;
before(async () => {
  packed = await packedProject();
  await copyFile(new URL('../js/kv/nested-calls.mjs', import.meta.url), join(packed.project, 'nested-calls.mjs'));
  await writeFile(join(packed.project, 'main.mjs'), PROGRAM);
});
after(() => packed.remove());

for (const [host, [path, ...args]] of Object.entries(HOSTS)) {
  test(`${host} rejects the function's calls, and no others`, async () => {
    const program = fileURLToPath(new URL(`node_modules/${path}`, import.meta.url));
    chmodSync(program, 0o755);
    const env = { ...process.env, DENO_DIR: join(packed.project, '.deno'), DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };
    const { stdout } = await promisify(execFile)(program, [...args, 'main.mjs'], { cwd: packed.project, env });
    assert.deepEqual(JSON.parse(stdout), [expectedOutcomes(true), 1]);
  });
}
