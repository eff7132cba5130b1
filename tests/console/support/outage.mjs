// A server that a test stops and starts again, with its data and at its address.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startServer } from '../../support/server.mjs';

/** What the browser logs while no server listens. */
export const REFUSED = /net::ERR_|EventSource/;

export async function restartableServer(t) {
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-console-'));
  let server = await startServer('--data', directory);
  const { endpoint } = server;
  t.after(async () => {
    await server.stop();
    await rm(directory, { recursive: true });
  });
  return {
    endpoint,
    stop: () => server.stop(),
    async start() {
      server = await startServer('--data', directory, '--port', new URL(endpoint).port);
    },
  };
}
