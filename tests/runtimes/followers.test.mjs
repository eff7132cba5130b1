// Node, Bun and Deno share one directory, and replace each other.
import assert from 'node:assert/strict';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { add } from '../js/followers/counters.mjs';
import { sharedDirectory } from '../js/followers/support.mjs';
import { packageRoot } from '../support/package.mjs';

const bin = (name) => join(import.meta.dirname, 'node_modules/.bin', name);
const DENO = [
  bin('deno'),
  'run',
  '--no-prompt',
  '--node-modules-dir=manual',
  '--allow-read=.',
  '--allow-write=.',
  '--allow-env',
  '--allow-sys',
];
const env = { ...process.env, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };

test('each runtime follows and succeeds the others, and exits when it is idle', async (t) => {
  const { parent, directory, start, open } = sharedDirectory(t);
  await cp(packageRoot, join(parent, 'node_modules/snowglobe'), { recursive: true });
  for (const file of ['peer.mjs', 'counters.mjs'])
    await cp(join(import.meta.dirname, '../js/followers', file), join(parent, file));
  const run = (...command) => start([...command, 'peer.mjs', directory], { cwd: parent, env });
  const finish = async ({ child, exited }) => {
    child.stdin.end();
    assert.equal(await exited, 0);
  };
  const [confined, deno, bun] = [run(...DENO), run(...DENO, '--allow-net'), run(bin('bun'))];
  assert.match(await confined.send('add'), /^denied: .*--allow-net/);
  assert.equal(await deno.send('add'), 1);
  assert.match(await confined.send('add'), /^denied: .*--allow-net/);
  await finish(confined);
  assert.equal(await bun.send('add'), 2);
  const idle = run(bin('bun'));
  assert.equal(await idle.send('read'), 2);
  await finish(idle);
  await finish(deno);
  assert.equal(await bun.send('add'), 3);
  const successor = run(...DENO, '--allow-net');
  assert.equal(await successor.send('add'), 4);
  await finish(bun);
  assert.equal(await successor.send('add'), 5);
  const db = await open();
  assert.equal(await add(db), 6);
  await finish(successor);
  assert.equal(await add(db), 7);
  const follower = run(...DENO, '--allow-net');
  assert.equal(await follower.send('add'), 8);
  await finish(follower);
});
