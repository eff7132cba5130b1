// Ports for a program that cannot choose its own.

import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';

/** Below the ephemeral range, so that no other test is assigned one before the program listens. */
const RANGE = [20_000, 32_768];

export async function freePorts(count) {
  const ports = new Set();
  while (ports.size < count) {
    const server = createServer().listen(randomInt(...RANGE), '127.0.0.1');
    try {
      await once(server, 'listening');
      ports.add(server.address().port);
      await once(server.close(), 'close');
    } catch (error) {
      if (error.code !== 'EADDRINUSE') throw error;
    }
  }
  return [...ports];
}
