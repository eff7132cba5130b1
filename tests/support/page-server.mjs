// Serves a project's files to pages on this machine.

import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join, normalize } from 'node:path';
import { lookup } from 'mrmime';

const usedPorts = new Set();

/** The system may assign a port twice, and a browser still has the storage of that origin. */
async function listenOnNewPort(server) {
  for (;;) {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address();
    if (!usedPorts.has(port)) return void usedPorts.add(port);
    await once(server.close(), 'close');
  }
}

/** Serves `project`, and `pages`: by path, HTML, an object of HTML (`body`) and headers, or a request handler. */
export async function servePages(project, pages) {
  const server = createServer(async (request, response) => {
    const path = new URL(request.url, 'http://page').pathname;
    try {
      const page = pages[path];
      if (typeof page === 'function') return await page(request, response);
      const { body, headers } = typeof page === 'string' ? { body: page } : (page ?? {});
      const type = page ? 'text/html' : (lookup(path) ?? 'application/octet-stream');
      const bytes = body ?? (await readFile(join(project, normalize(path))));
      // Frames without an origin are strangers to their own server.
      response.writeHead(200, { 'content-type': type, 'access-control-allow-origin': '*', ...headers });
      response.end(bytes);
    } catch {
      response.writeHead(404).end();
    }
  });
  // After a stall, the timeout would close a connection on which a request has already arrived.
  server.keepAliveTimeout = 0;
  await listenOnNewPort(server);
  return {
    address: `http://127.0.0.1:${server.address().port}`,
    server,
    stop() {
      server.closeAllConnections();
      server.close();
    },
  };
}
