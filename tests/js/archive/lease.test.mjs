// The lease of `restoreIfEmpty`, on simulated time.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { mock, test } from 'node:test';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { passLeaseOn, Site, Snowglobe, timed } from './lease-support.mjs';

const BUSY = { reason: 'busy', message: /another server is using the archive.*Stop it/ };
const OUTDATED = {
  reason: 'taken',
  message: /is outdated.*never uploaded.*empty directory.*archive choose --incarnation \S+ --archive/,
};
const DISPLACED = /another server has taken over/;

for (const level of ['log', 'warn']) mock.method(console, level, () => {});

/** `old` is a running server, whose item 1 is not archived yet. */
function simulate(name, run, { isProtected = false } = {}) {
  const play = async () => {
    const site = await Object.assign(new Site(), { isProtected }).create();
    const old = await site.server().start();
    await old.put(1);
    await run(site, old).finally(() => site.end());
  };
  test(name, () => host.until(play()));
}

const codes = async ({ db }) => (await db.status()).problems.map(({ code }) => code);

async function assertStarts(server, ids, seconds) {
  const [result, waited] = await timed(() => server.start());
  if (result instanceof Error) throw result;
  assert.deepEqual([await server.ids(), waited], [ids, seconds]);
  return server;
}

for (const isProtected of [false, true]) {
  simulate(
    `a second server fails while the first runs, and follows its clean stop${isProtected ? ', in a protected bucket' : ''}`,
    async (site, old) => {
      const next = site.server();
      await assert.rejects(next.start(), BUSY);
      assert.equal((await site.bucket.list('_databases/')).filter((key) => !key.endsWith('probe')).length, 2);
      const stopping = host.sleep(25_500).then(() => old.put(2).then(() => old.stop()));
      await assertStarts(next, [0, 1, 2], 26);
      await stopping;
      await next.stop();
      assert.deepEqual(await codes(await assertStarts(site.server(), [0, 1, 2], 0)), []);
      await host.sleep(2_000);
      assert.equal(site.leaseKeys.length, isProtected ? 9 : 1);
      await site.command('prune');
      assert.equal(site.leaseKeys.length, 1);
      await site.command('verify');
      await assert.rejects(site.server().start(), BUSY);
    },
    { isProtected },
  );
}

test('a database that was never written is archived without close()', async () => {
  const play = async (site) => {
    const first = await site.server().start(false, { template: undefined });
    await host.sleep(11_000);
    first.crash();
    await assertStarts(site.server(), [], 0).finally(() => site.end());
  };
  await host.until(play(new Site()));
});

simulate('an idle holder lists once in ten seconds, and writes nothing', async (_, old) => {
  await host.sleep(200_000);
  old.calls.length = 0;
  await host.sleep(100_000);
  assert.deepEqual(
    old.calls.filter((call) => call.includes('/lease/')),
    Array(10).fill('list snowglobe/lease/'),
  );
  assert.equal((await old.db.status()).shards[0].scheduledJobs.find(({ name }) => name === 'lease').state, 'waiting');
});

for (const days of [0, 400, -400]) {
  simulate(`a crash costs 30 seconds, and a live holder stays, if the clock moves by ${days} days`, async (site, old) => {
    const move = (factor) => host.sleep(5_000).then(() => host.moveClock(factor * days * 86_400_000));
    await Promise.all([assert.rejects(site.server().start(), BUSY), move(1)]);
    old.crash();
    await Promise.all([assertStarts(site.server(), [0, 1], 30), move(-1)]);
  });
}

simulate('of two servers that wait, one starts', async (site, old) => {
  await old.db.flushArchive();
  old.crash();
  const results = await Promise.allSettled([site.server().start(), site.server().start()]);
  assert.deepEqual(results.map(({ reason }) => reason?.reason).sort(), ['busy', undefined]);
});

simulate('a restart does not wait for its own lease, and keeps a waiting server out', async (site, old) => {
  await old.db.flushArchive({ restart: true });
  await old.put(2);
  old.crash();
  const rejected = assert.rejects(site.server().start(), BUSY);
  await host.sleep(20_000);
  await assertStarts(old, [0, 1, 2], 0);
  await rejected;
});

simulate('a follower goes before a waiting server', async (site, old) => {
  const rejected = assert.rejects(site.server().start(), BUSY);
  await host.sleep(15_000);
  passLeaseOn(old.db.session);
  await old.stop();
  await host.sleep(2_500);
  await assertStarts(old, [0, 1], 0);
  await rejected;
  passLeaseOn(old.db.session);
  await old.stop();
  await assertStarts(site.server(), [0, 1], 3);
});

simulate('a copy of the directory is another server', async (site, old) => {
  await old.db.flushArchive();
  const copy = site.server('/copy');
  const files = [...old.volume.copy('/data')].filter(([path]) => !path.endsWith('/LOCK'));
  copy.volume.restore(new Map(files.map(([path, value]) => [path.replace('/data', '/copy'), value])));
  await assert.rejects(copy.start(), BUSY);
  await old.put(2);
});

for (const [link, seconds] of [
  ['down', 0],
  ['hanging', 1],
]) {
  simulate(`a directory with the database serves while the bucket is ${link}, and takes the lease later`, async (site, old) => {
    await old.stop();
    old.link = link;
    await assertStarts(old, [0, 1], seconds);
    await host.sleep(100_000);
    await old.put(2);
    old.link = 0;
    await host.sleep(15_000);
    await assert.rejects(site.server().start(), BUSY);
    await old.put(3);
  });
}

simulate('an outage of the bucket does not count as silence', async (site, old) => {
  const next = site.server();
  const rejected = assert.rejects(next.start(), /cannot get the lease.*the bucket is down/);
  await host.sleep(500);
  old.link = next.link = 'down';
  await host.sleep(100_000);
  next.link = 0;
  await host.sleep(5_000);
  old.link = 0;
  await rejected;
  await old.put(2);
});

simulate('a stop whose last upload fails keeps the lease for its directory', async (site, old) => {
  const { create } = site.bucket;
  site.bucket.create = (key, value) => (key.includes('/log/') ? Promise.reject(new Error('failed')) : create(key, value));
  await old.stop();
  site.bucket.create = create;
  const rejected = assert.rejects(site.server().start(), BUSY);
  await host.sleep(10_000);
  await assertStarts(old, [0, 1], 0);
  await rejected;
});

simulate('a start that fails releases the lease', async (site, old) => {
  await old.stop();
  await assert.rejects(site.server().start(true, { onProgress: () => assert.fail('interrupted') }), /interrupted/);
  await assertStarts(site.server(), [0, 1], 0);
});

simulate('a server that was cut off stops at its successor, and archives its acknowledged writes', async (site, old) => {
  const events = [];
  old.db.on('storage', ({ reason }) => events.push(reason));
  const { incarnation } = (await old.db.status()).archive;
  old.link = 'down';
  const next = await assertStarts(site.server(), [0], 30);
  await old.put(2);
  old.link = 0;
  await host.sleep(6_000);
  await assert.rejects(old.put(3), DISPLACED);
  await assert.rejects(old.ids(), DISPLACED);
  assert.deepEqual([events, (await old.db.status()).state], [['taken'], 'critical']);
  await using copy = await Snowglobe.restore({ archive: site.bucket, incarnation }, { storage: 'memory' });
  assert.equal((await copy.scan({ TableName: 'Things' })).Count, 3);

  old.crash();
  old.link = 'down';
  await assert.rejects(old.start(), /cannot get the lease.*the bucket is down/);
  old.link = 0;
  await assert.rejects(old.start(), BUSY);
  await next.stop();
  await assertStarts(old, [0, 1, 2], 0);
  old.crash();
  old.link = 'down';
  await assertStarts(old, [0, 1, 2], 0);
});

for (const isAlive of [true, false]) {
  simulate(
    `a directory that has opened without the bucket ${isAlive ? 'yields to a live' : 'outlasts a dead'} holder`,
    async (site, old) => {
      await old.stop();
      const next = await site.server().start();
      if (!isAlive) next.crash();
      old.link = 'down';
      await assertStarts(old, [0, 1], 0);
      old.link = 0;
      await host.sleep(60_000);
      await (isAlive ? next : old).put(2);
      if (isAlive) await assert.rejects(old.put(2), DISPLACED);
      await assert.rejects(site.server().start(), BUSY);
    },
  );
}

simulate('a directory continues after successors without writes, but not after one that has written', async (site, old) => {
  await old.stop();
  const [unused, writer] = [site.server(), site.server()];
  for (const server of [unused, writer, unused]) await (await assertStarts(server, [0, 1], 0)).stop();
  await (await assertStarts(old, [0, 1], 0)).put(2);
  await old.stop();
  await assert.rejects(unused.start(), OUTDATED);

  const next = await assertStarts(site.server(), [0, 1, 2], 0);
  await next.put(3);
  await next.stop();
  await assert.rejects(old.start(), OUTDATED);
  await (await assertStarts(site.server(), [0, 1, 2, 3], 0)).stop();
  const [{ message }] = await timed(() => old.start());
  await site.command('choose', '--incarnation', /--incarnation ([\w-]+)/.exec(message)[1]);
  assert.deepEqual(await codes(await assertStarts(old, [0, 1, 2], 0)), []);
});

for (const [damage, change] of Object.entries({
  deleted: (values, key) => values.delete(key),
  damaged: (values, key) => values.set(key, new Uint8Array(3)),
})) {
  simulate(`a lease that was ${damage} stops neither its holder nor the next server`, async (site, old) => {
    const harm = () => site.leaseKeys.map((key) => change(site.bucket.values, key));
    harm();
    await host.sleep(15_000);
    await old.put(2);
    if (damage === 'deleted') await assert.rejects(site.server().start(), BUSY);
    await old.stop();
    harm();
    await assertStarts(site.server(), [0, 1, 2], damage === 'deleted' ? 0 : 30);
  });
}

test('the frozen leases of tests/released/archive-leases.mjs keep their meaning', async () => {
  const fixture = JSON.parse(readFileSync(new URL('../../released/archive-leases.json', import.meta.url)));
  const decoded = (values) => Object.entries(values).map(([key, value]) => [key, new Uint8Array(Buffer.from(value, 'base64'))]);
  const play = async (state, seconds) => {
    const site = new Site(new MemoryBucket(decoded({ ...fixture.archive, ...fixture.leases[state] })));
    await assertStarts(site.server(), [0], seconds).finally(() => site.end());
  };
  for (const entry of Object.entries({ held: 30, challenged: 30, released: 0, hasFollowers: 3 }))
    await host.until(play(...entry));
  const { readState } = await load('database/archive/shipping-state.js');
  const { lease } = await readState({ get: async () => new TextEncoder().encode(fixture.progress) }, 'snowglobe');
  assert.equal(lease.isLost, true);
  assert.ok(Buffer.from(decoded(fixture.leases.held)[0][1]).includes(`"holder":"${lease.token}-`));
});
