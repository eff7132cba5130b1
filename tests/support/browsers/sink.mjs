// The proxy for a browser's own traffic (updates, telemetry). It rejects every request.

import { once } from 'node:events';
import { createServer } from 'node:http';

export async function startSink() {
  const sink = createServer((_, response) => response.writeHead(403).end());
  sink.on('connect', (_, socket) => socket.on('error', () => {}).end('HTTP/1.1 403 Forbidden\r\n\r\n'));
  await once(sink.listen(0, '127.0.0.1'), 'listening');
  return sink;
}
