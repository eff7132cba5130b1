// pytest-snowglobe beside moto, PynamoDB, aiobotocore and pytest-socket. `offline.py` stops every request that is not for loopback.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';

const python = process.env.PLUGIN_PYTHON ?? fileURLToPath(new URL('../../.tools/python-plugin/bin/python', import.meta.url));
const guide = await readFile(new URL('../../docs/reference/emulation.md', import.meta.url), 'utf8');

let folder;
before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'snowglobe-moto-'));
  await cp(new URL('migration', import.meta.url), folder, { recursive: true });
  await cp(join(folder, 'scopes.py'), join(folder, 'scopes_again.py'));
  await writeFile(join(folder, 'moto.ini'), /^```ini\n([^`]*)/m.exec(guide)[1]);
});
after(() => rm(folder, { recursive: true, force: true }));

/** Resolves with the output. */
function pytest(...args) {
  const env = {
    PATH: dirname(process.execPath),
    HOME: folder,
    AWS_ACCESS_KEY_ID: 'dummy',
    AWS_SECRET_ACCESS_KEY: 'dummy',
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  const command = ['-m', 'pytest', '-q', '--tb=short', '-p', 'no:cacheprovider', '-p', 'offline', ...args];
  return new Promise((resolve) =>
    execFile(python, command, { cwd: folder, env, timeout: 300_000 }, (_, stdout, stderr) => resolve(stdout + stderr)),
  );
}

test('no DynamoDB request is addressed to AWS, even from an exit handler', async () => {
  const output = await pytest('redirects.py');
  assert.match(output, /^10 passed in/m);
  assert.match(output, /SnowglobeError: A DynamoDB request was made after the pytest session ended/);
});

test('workers of pytest-xdist redirect too', async () => {
  assert.match(await pytest('redirects.py', '-n', '1', '-k', 'early'), /^1 passed in/m);
});

test('snowglobe_allow_aws turns the redirection off', async () => {
  assert.match(await pytest('redirects.py', '-o', 'snowglobe_allow_aws=true'), /Stopped: https:\/\/dynamodb\.us-east-1/);
});

test("with the guide's options, fixtures, regions and the account behave as in moto", async () => {
  assert.match(await pytest('-c', 'moto.ini', 'scopes.py', 'scopes_again.py'), /^10 passed in/m);
});

test('an invalid account is a usage error', async () => {
  assert.match(await pytest('-o', 'snowglobe_account=12'), /snowglobe_account must have 12 digits, but is '12'/);
});
