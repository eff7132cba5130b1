// A service with an archive loses its disk and restarts. Its operator does only what the error says.

import assert from 'node:assert/strict';
import { exec } from 'node:child_process';
import { mkdir, rm, symlink, writeFile } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { cli, packageRoot } from '../../support/package.mjs';
import { startServer } from '../../support/server.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { runFresh } from '../../support/warm-process.mjs';
import { temporaryDirectory } from '../support/layouts.mjs';

const { TableName } = ID_TABLE;
const KEY = 'ab'.repeat(32);
const skip = process.platform === 'win32' && 'not applicable: the project has a POSIX shell and symbolic links';

const SERVICE = `
import { Snowglobe } from 'snowglobe'

const archive = { storage: { directory: './my archive' } }
const db = await Snowglobe.open({ name: 'shop', storage: { directory: './data' }, template: ${JSON.stringify(ID_TABLE)}, archive })
const [doc, TableName] = [db.documentClient(), '${TableName}']
for (const id of process.argv.slice(2)) await doc.put({ TableName, Item: { id: Number(id) } })
await db.flushArchive()
const ids = (await doc.scan({ TableName })).Items.map(({ id }) => id).sort()
console.log(JSON.stringify([ids, (await db.status()).state]))
await db.close()
`;

/** A folder in which the package is installed. Its name needs quotes. */
async function project(t) {
  const cwd = join(await temporaryDirectory(t), "Ada's shop");
  const bin = join(cwd, 'node_modules', '.bin');
  await mkdir(bin, { recursive: true });
  await symlink(packageRoot, join(cwd, 'node_modules', 'snowglobe'));
  await writeFile(join(bin, 'snowglobe'), `#!/bin/sh\nexec node '${cli}' "$@"\n`, { mode: 0o755 });
  await writeFile(join(cwd, 'package.json'), '{}');
  /** Pastes the indented lines of an error into a shell. */
  const follow = (output, ...path) => {
    const lines = output.match(/^ {2}(?:#|npx|snowglobe) .*$/gm);
    assert.equal(lines?.length, 2, output);
    const PATH = [...path, dirname(process.execPath), process.env.PATH].join(delimiter);
    return promisify(exec)(lines.join('\n'), { cwd, env: { ...process.env, PATH, npm_config_offline: 'true' } });
  };
  return { cwd, bin, follow };
}

test('a program refuses to open an empty database, and its advice brings every item back', { skip }, async (t) => {
  const { cwd, follow } = await project(t);
  await writeFile(join(cwd, 'service.mjs'), SERVICE);
  const run = (...ids) => runFresh('service.mjs', ids, { cwd });
  assert.equal((await run('1', '2', '3')).stdout, '[[1,2,3],"ok"]\n');

  await rm(join(cwd, 'data'), { recursive: true });
  const refused = await run('4');
  assert.deepEqual([refused.code, refused.stdout], [1, '']);
  assert.match(refused.stderr, /the database "shop" is missing in .*data, but its archive has items/);

  await follow(refused.stderr);
  assert.deepEqual(await run('4'), { code: 0, stdout: '[[1,2,3,4],"ok"]\n', stderr: '' });
});

test('so does snowglobe serve, which can also start afresh', { skip }, async (t) => {
  const { cwd, bin, follow } = await project(t);
  const [data, keyFile] = [join(cwd, 'data'), join(cwd, 'key')];
  await writeFile(keyFile, KEY);
  const flags = ['--data', data, '--name', 'shop', '--archive', join(cwd, 'archive'), '--key-file', keyFile];
  const serve = async (work, ...more) => {
    const server = await startServer(...flags, ...more);
    t.after(() => server.stop('SIGKILL'));
    const result = await work(async (operation, input) => {
      const headers = { 'x-amz-target': `DynamoDB_20120810.${operation}`, 'content-type': 'application/x-amz-json-1.0' };
      const response = await fetch(server.endpoint, { method: 'POST', headers, body: JSON.stringify(input) });
      assert.equal(response.status, 200);
      return response.json();
    });
    assert.deepEqual([(await server.stop()).code, server.complaints()], [0, '']);
    return result;
  };
  const loseDisk = async () => {
    await rm(data, { recursive: true });
    const { message } = await serve(assert.fail).then(assert.fail, (error) => error);
    assert.match(message, /ended with 1 before it listened.*"shop" is missing in/s);
    assert.doesNotMatch(message, new RegExp(KEY));
    return message;
  };
  const Item = { id: { N: '1' } };
  await serve((send) => send('CreateTable', ID_TABLE).then(() => send('PutItem', { TableName, Item })));

  await follow(await loseDisk(), bin);
  assert.deepEqual((await serve((send) => send('Scan', { TableName }))).Items, [Item]);

  const [, ...afresh] = /To start an empty database instead, add (\S+) (\S+)\./.exec(await loseDisk());
  assert.deepEqual((await serve((send) => send('ListTables', {}), ...afresh)).TableNames, []);
});
