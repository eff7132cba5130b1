// Serves a project's files to pages on this machine.

import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { extname, join, normalize } from 'node:path';

const TYPES = {
  '.js': 'text/javascript',
  '.mjs': 'text/javascript',
  '.css': 'text/css',
  '.wasm': 'application/wasm',
  '.html': 'text/html',
};

/** Serves `project`, and `pages`: by path, HTML, an object of HTML (`body`) and headers, or a request handler. */
export async function servePages(project, pages) {
  const server = createServer(async (request, response) => {
    const path = new URL(request.url, 'http://page').pathname;
    try {
      const page = pages[path];
      if (typeof page === 'function') return await page(request, response);
      const { body, headers } = typeof page === 'string' ? { body: page } : (page ?? {});
      const type = page ? 'text/html' : (TYPES[extname(path)] ?? 'application/octet-stream');
      const bytes = body ?? (await readFile(join(project, normalize(path))));
      // Frames without an origin are strangers to their own server.
      response.writeHead(200, { 'content-type': type, 'access-control-allow-origin': '*', ...headers });
      response.end(bytes);
    } catch {
      response.writeHead(404).end();
    }
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    address: `http://127.0.0.1:${server.address().port}`,
    server,
    stop() {
      server.closeAllConnections();
      server.close();
    },
  };
}
