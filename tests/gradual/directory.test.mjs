// The directory locks of both releases exclude each other, between real processes.

import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { ORDERS } from './releases.mjs';

const root = await mkdtemp(join(tmpdir(), 'snowglobe-gradual-'));
after(() => rm(root, { recursive: true, force: true }));

/** Starts a process for each release, on one new directory. */
function start(t, releases, inContainers) {
  const directory = join(root, crypto.randomUUID());
  return releases.map((release, at) => {
    const args = [release, directory, ...(inContainers ? [`container-${at}`] : [])];
    const child = fork(new URL('directory-process.mjs', import.meta.url), args);
    const exited = once(child, 'exit').then(() => [{ error: { message: 'the process has exited' } }]);
    const kill = () => {
      child.kill('SIGKILL');
      return exited;
    };
    t.after(kill);
    return {
      kill,
      signal: (name) => child.kill(name),
      async run(...command) {
        child.send(command);
        const [{ value, error }] = await Promise.race([once(child, 'message'), exited]);
        if (error !== undefined) throw Object.assign(new Error(), error);
        return value;
      },
    };
  });
}

for (const [first, second] of ORDERS) {
  describe(`${second} finds a lock of ${first}`, { concurrency: 2 }, () => {
    for (const [where, inContainers] of Object.entries({ 'on the same machine': false, 'in another container': true })) {
      test(`${where}: it is busy until the owner closes`, async (t) => {
        const [owner, other] = start(t, [first, second], inContainers);
        await owner.run('open');
        await assert.rejects(other.run('open'), { reason: 'busy', message: inContainers ? /container-0/ : /process/ });
        await owner.run('put', 'a');
        await owner.run('close');
        await other.run('open');
        assert.deepEqual(await other.run('ids'), ['a']);
      });

      test(`${where}: it takes over from a killed owner`, async (t) => {
        const [owner, other] = start(t, [first, second], inContainers);
        await owner.run('open');
        await owner.run('put', 'a');
        await owner.kill();
        await other.run('open');
        assert.deepEqual(await other.run('ids'), ['a']);
      });

      test(`${where}: if both releases race for a dead lock, one wins`, async (t) => {
        const [owner, ...rivals] = start(t, [first, second, first], inContainers);
        await owner.run('open');
        await owner.kill();
        const outcomes = await Promise.allSettled(rivals.map((rival) => rival.run('open')));
        assert.deepEqual(outcomes.map(({ status, reason }) => reason?.reason ?? status).sort(), ['busy', 'fulfilled']);
      });
    }

    const skip = process.platform === 'win32' && 'not applicable: Windows cannot suspend a process with a signal';
    test('a suspended owner that it has replaced acknowledges no write, and leaves its lock alone', { skip }, async (t) => {
      const [former, owner, next] = start(t, [first, second, first], true);
      await former.run('open');
      await former.run('put', 'a');
      former.signal('SIGSTOP');
      await owner.run('open');
      await owner.run('put', 'b');
      former.signal('SIGCONT');
      await assert.rejects(former.run('put', 'late'), { reason: 'taken' });
      // If its heartbeat saw the takeover before the write, nothing is unsaved and close() resolves.
      await former.run('close').catch(({ reason }) => assert.equal(reason, 'taken'));
      await assert.rejects(next.run('open'), { reason: 'busy' });
      await owner.run('close');
      await next.run('open');
      assert.deepEqual(await next.run('ids'), ['a', 'b']);
    });
  });
}
