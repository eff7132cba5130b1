// Real processes and threads on one directory: they are killed, stopped and blocked, or just end.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { Snowglobe } from 'snowglobe';
import { add, read } from './counters.mjs';
import { needsSignals, sharedDirectory, until } from './support.mjs';

describe('processes of one directory', { concurrency: 3 }, () => {
  test('openings whose upgrades block do not displace each other in turn', async (t) => {
    const { peer } = sharedDirectory(t);
    const counts = await Promise.all([0, 1].map(() => peer({ version: 1, upgradeMs: 10_000 }).send('add')));
    assert.deepEqual(counts.sort(), [1, 2]);
  });

  test('an owner that blocks on its follower is replaced, and resumes without an error or a stale read', async (t) => {
    const owner = sharedDirectory(t).peer();
    assert.equal(await owner.send('add'), 1);
    assert.deepEqual(await owner.send('blockOnChild'), [1, 2, 2]);
  });

  test('no write is lost or repeated when one owner is killed, and the next is stopped', needsSignals, async (t) => {
    const { peer, lock } = sharedDirectory(t);
    const first = peer();
    await first.send('read');
    const writers = [peer(), peer()];
    const seen = [];
    const addIn = async (writer) => seen.push(await writer.send('add'));
    await Promise.all(writers.map(addIn));
    for (const writer of writers) await writer.send('startWriting');
    await addIn(first);
    await first.kill();
    await Promise.all(writers.map(addIn));
    const [owner, follower] = writers[0].child.pid === lock().pid ? writers : writers.toReversed();
    owner.child.kill('SIGSTOP');
    await addIn(follower);
    owner.child.kill('SIGCONT');
    for (const writer of writers) seen.push(...(await writer.send('stopWriting')));
    assert.deepEqual(
      seen.toSorted((a, b) => a - b),
      seen.map((_, at) => at + 1),
    );
    assert.equal(await owner.send('read'), seen.length);
  });

  test('an owner that is alive but unreachable fails the opening', async (t) => {
    const { open, directory, lock } = sharedDirectory(t);
    const db = await open();
    const holder = { ...lock(), host: 'elsewhere', system: 'another container' };
    await db.close();
    const beat = () => writeFileSync(join(directory, 'LOCK'), JSON.stringify(holder), { flag: 'r+' });
    writeFileSync(join(directory, 'LOCK'), JSON.stringify(holder));
    const timer = setInterval(beat, 500);
    await assert.rejects(
      open().finally(() => clearInterval(timer)),
      { reason: 'busy', message: /does not respond to its followers/ },
    );
    assert.equal(readFileSync(join(directory, 'LOCK'), 'utf8'), JSON.stringify(holder));
  });

  test('live queries and subscriptions keep a process alive, and idle handles do not', async (t) => {
    const { peer, open, directory } = sharedDirectory(t);
    const [owner, live, subscriber] = [peer(), peer(), peer()];
    await owner.send('read');
    await Promise.all([live.send('liveUntilSet'), subscriber.send('subscribeOnce')]);
    const db = await open();
    await assert.rejects(Snowglobe.delete({ name: 'shop', storage: { directory } }), { reason: 'busy' });
    for (const { child } of [live, subscriber, owner]) child.stdin.end();
    assert.equal(await owner.exited, 0);
    await add(db);
    assert.deepEqual([await live.next(), await subscriber.next()], ['live', 'record']);
    assert.deepEqual([await live.exited, await subscriber.exited], [0, 0]);
  });

  test('a stopped follower with a full socket does not keep its owner from exiting', needsSignals, async (t) => {
    const { peer } = sharedDirectory(t);
    const [owner, follower] = [peer(), peer()];
    await owner.send('add');
    await follower.send('watchAll');
    follower.child.kill('SIGSTOP');
    await owner.send('putLarge');
    owner.child.stdin.end();
    assert.equal(await owner.exited, 0);
    follower.child.kill('SIGCONT');
    assert.equal(await follower.send('add'), 2);
  });

  test('a terminated thread is replaced without a request', async (t) => {
    const { open, directory } = sharedDirectory(t);
    const worker = new Worker(new URL('peer.mjs', import.meta.url), { argv: [directory], stdin: true, stdout: true });
    t.after(() => worker.terminate());
    worker.stdin.write('add\n');
    await once(worker.stdout, 'data');
    const db = await open();
    await worker.terminate();
    await until(() => db.backend.session !== undefined);
    assert.equal(await read(db), 1);
  });
});
