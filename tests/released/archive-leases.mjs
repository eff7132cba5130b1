// Writes archive-leases.json: an archive, its lease in each state, and the progress value of a directory that has lost that lease.

import { writeFileSync } from 'node:fs';
import { passLeaseOn, Site } from '../js/archive/lease-support.mjs';
import { host } from '../js/model/host.mjs';

async function record() {
  const site = await new Site().create();
  const values = (isLease) =>
    Object.fromEntries(
      [...site.bucket.values]
        .filter(([key]) => key.includes('/lease/') === isLease)
        .map(([key, value]) => [key, Buffer.from(value).toString('base64')]),
    );
  const holder = await site.server().start();
  const leases = { held: values(true) };
  const challenger = site.server();
  const started = challenger.start().catch(() => {});
  await host.sleep(100);
  leases.challenged = values(true);
  challenger.crash();
  await started;
  await holder.stop();
  leases.released = values(true);
  passLeaseOn((await holder.start()).db.session);
  await holder.stop();
  leases.hasFollowers = values(true);
  const archive = values(false);
  (await holder.start()).link = 'down';
  await site.server().start();
  holder.link = 0;
  await host.sleep(20_000);
  const [, progress] = [...holder.volume.copy('/data')].find(([path]) => path.endsWith('/archive'));
  const fixture = { archive, leases, progress: Buffer.from(progress).toString() };
  writeFileSync(new URL('archive-leases.json', import.meta.url), `${JSON.stringify(fixture, null, 2)}\n`);
}

await host.until(record());
