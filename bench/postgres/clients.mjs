// PostgreSQL clients with added latency, and the key-value store of this build and of the previous release.

import { createRequire } from 'node:module';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { pkg } from '../../scripts/lib/paths.mjs';
import { releasedPackage } from '../../scripts/setup/released-build.mjs';
import { pg, postgres } from '../../tests/support/postgres-server.mjs';

/** Delays what it sends. Both drivers send a statement at once, so each flush is a round trip. */
function distantSocket(link) {
  const socket = new Socket().setNoDelay();
  for (const method of ['_write', '_writev']) {
    socket[method] = (...given) => {
      link.trips += 1;
      const send = () => Socket.prototype[method].apply(socket, given);
      if (link.latencyMs > 0) setTimeout(send, link.latencyMs);
      else send();
    };
  }
  return socket;
}

/** A pool of `pg`, or a single connection of postgres.js. `link` has the `latencyMs`, and counts the `trips`. */
export function newClient(url, link, isSingle) {
  if (!isSingle) return new pg.Pool({ connectionString: url, stream: () => distantSocket(link) }).on('error', () => {});
  const socket = (_, host, port) =>
    new Promise((resolve) =>
      distantSocket(link).connect(port, host, function () {
        resolve(this);
      }),
    );
  return postgres(url, { prepare: false, max: 1, socket });
}

export async function openStore(build, name, client) {
  const { resolve } = createRequire(join(build === 'released' ? releasedPackage : pkg, 'package.json'));
  const load = (entry) => import(pathToFileURL(resolve(entry)));
  const [{ PostgresStorage }, { openKv }] = await Promise.all(['snowglobe', 'snowglobe/kv'].map(load));
  return openKv({ name: `${name} ${build}`, storage: new PostgresStorage(client) });
}
