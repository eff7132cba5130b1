// The command line beside a running application.
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { DirectoryStorage } from 'snowglobe';
import { readJson } from '../../released/values.mjs';
import { runCommand } from '../../support/command.mjs';
import { cli } from '../../support/package.mjs';
import { add, read, TableName } from './counters.mjs';
import { needsSignals, sharedDirectory, until } from './support.mjs';

const Key = { id: { S: 'n' } };

async function post(url, target, input, headers) {
  const all = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': target, ...headers };
  return (await fetch(url, { method: 'POST', headers: all, body: JSON.stringify(input) })).json();
}

describe('commands with --data', { concurrency: 2 }, () => {
  test('import, export and status follow an owner with a key, access keys and an archive', async (t) => {
    const { open, directory, parent } = sharedDirectory(t);
    const [keyFile, items, encryptionKey] = [join(parent, 'key'), join(parent, 'items.jsonl'), new Uint8Array(32)];
    writeFileSync(keyFile, encryptionKey);
    writeFileSync(items, '{"id":"n","n":5}');
    const archive = { storage: { directory: join(parent, 'archive') } };
    const db = await open({ encryptionKey, archive, region: 'eu-west-1', credentials: { A: 'secret' }, version: 2 });
    const run = (...args) => runCommand([...args, '--data', directory, '--key-file', keyFile]);
    assert.equal((await run('import', items, '--table', TableName)).code, 0);
    assert.equal(await add(db), 6);
    assert.deepEqual(JSON.parse((await run('export', '--table', TableName)).stdout), { id: 'n', n: 6 });
    await db.flushArchive();
    const { stdout } = await run('status');
    assert.match(stdout, /Database +shop\n.*Archive lag/s);
    assert.doesNotMatch(stdout, /read-only/);
    assert.match((await runCommand(['status', '--data', directory])).stderr, /encrypted.*--key-file/s);
  });

  test('status reports an owner that hangs, and the stored journal once it has ended', needsSignals, async (t) => {
    const { directory, peer } = sharedDirectory(t);
    const owner = peer();
    assert.equal(await owner.send('add'), 1);
    const status = async () => {
      const { code, stdout } = await runCommand(['status', '--data', directory, '--json']);
      const { problems, shards } = JSON.parse(stdout);
      return [code, problems.map((problem) => problem.code), shards[0].storedBytes > 0];
    };
    owner.child.kill('SIGSTOP');
    assert.deepEqual(await status(), [1, ['unreachable'], false]);
    await owner.kill();
    assert.deepEqual(await status(), [0, [], true]);
  });

  test('export reads beside an owner without followers, and lists several databases', async (t) => {
    const { open, directory } = sharedDirectory(t);
    await (await open({ name: 'tenants/Acme' })).close();
    await add(await open({ storage: await DirectoryStorage.open(directory) }));
    const run = (...args) => runCommand(['export', '--data', directory, '--table', TableName, ...args]);
    assert.match((await run()).stderr, /--name is required.*: shop, tenants\/Acme\n/);
    assert.deepEqual(JSON.parse((await run('--name', 'shop')).stdout), { id: 'n', n: 1 });
  });

  test('the console follows each owner that appears, and never takes over', async (t) => {
    const { open, directory, start } = sharedDirectory(t);
    await (await open()).close();
    const proxy = start([process.execPath, cli, 'console', '--data', directory, '--write']);
    const [, url, token] = /(http:\S+)\/#token=(\w+)/.exec(await proxy.line());
    const call = (operation, input) =>
      post(url, `DynamoDB_20120810.${operation}`, { TableName, ...input }, { 'x-snowglobe-token': token });
    const shown = async () => (await call('GetItem', { Key })).Item?.n.N;
    const Item = { ...Key, n: { N: '1' }, data: { B: 'AQI=' } };
    assert.match(await proxy.line(), /read-only.*followers.*snowglobe serve/);
    const target = await (await fetch(`${url}/_snowglobe/proxy`, { headers: { 'x-snowglobe-token': token } })).json();
    for (const [field, frozen] of Object.entries(readJson('error-details').directoryProxy))
      assert.ok(target[field] && typeof target[field] === typeof frozen, field);
    assert.match(JSON.stringify(await call('PutItem', { Item })), /AccessDeniedException.*snowglobe serve/);
    assert.equal(typeof (await call('DescribeTable')).Table.CreationDateTime, 'number');
    const first = await open();
    await until(async () => (await call('PutItem', { Item })).__type === undefined);
    assert.deepEqual([await read(first), await call('GetItem', { Key })], [1, { Item }]);
    first.on('versionchange', () => {});
    const upgraded = await open({ version: 2, upgrade: (db) => add(db) });
    await until(async () => (await shown()) === '2');
    await add(upgraded);
    await upgraded.close();
    await until(async () => (await shown()) === '3');
    assert.equal(existsSync(join(directory, 'LOCK')), false);
  });

  test('serve --followers serves as a follower, takes over, and exits at an upgrade', async (t) => {
    const { open, directory, start } = sharedDirectory(t);
    const db = await open();
    const args = ['serve', '--data', directory, '--name', 'shop', '--followers', '--port', '0'];
    const server = start([process.execPath, cli, ...args], { stdio: 'pipe' });
    const [url] = /http:\S+/.exec(await server.line());
    await post(url, 'DynamoDB_20120810.PutItem', { TableName, Item: { ...Key, n: { N: '1' } } });
    assert.equal(await add(db), 2);
    assert.match(await (await fetch(`${url}/metrics`)).text(), /Counters/);
    assert.ok((await post(url, 'GraniteServiceVersion20100801.ListMetrics', {})).Metrics.length > 0);
    assert.deepEqual((await (await fetch(`${url}/_snowglobe/requests`)).json()).requests, []);
    await db.close();
    assert.equal((await post(url, 'DynamoDB_20120810.GetItem', { TableName, Key })).Item.n.N, '2');
    await open({ version: 2 });
    assert.equal(await server.exited, 1);
  });
});
