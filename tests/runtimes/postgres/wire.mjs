// A TCP proxy that measures what a client sends to the test server.

import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';

/** Returns the `url` that replaces `target`. A round trip begins whenever a client sends after it has received. */
export async function startWireProxy(target) {
  const url = new URL(target);
  const address = { host: url.hostname, port: Number(url.port), noDelay: true };
  let counts = { roundTrips: 0, sentBytes: 0 };
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect(address);
    let isWaiting = false;
    client.on('data', ({ length }) => {
      if (!isWaiting) counts.roundTrips += 1;
      counts.sentBytes += length;
      isWaiting = true;
    });
    server.on('data', () => {
      isWaiting = false;
    });
    pipeline(client, server, client, () => {});
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  url.port = proxy.address().port;
  return {
    url: url.href,
    async measure(work) {
      counts = { roundTrips: 0, sentBytes: 0 };
      await work();
      return { ...counts };
    },
    close: () => void proxy.close(),
  };
}
