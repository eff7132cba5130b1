// Miniflare's dispatchFetch() takes 6 ms of CPU time in Node, which is more than most requests take in workerd. This one takes 2 ms.

import { request } from 'node:http';
import { buffer } from 'node:stream/consumers';

/** Like Miniflare, it uses a new connection and sends no Content-Length. It resolves only at the end of the response. */
async function send(origin, url, { method, headers, body }) {
  const { pathname, search, href } = new URL(url);
  // Miniflare's entry Worker routes by the first, and otherwise renders an exception as a page.
  const internal = { 'MF-Original-URL': href, 'MF-Disable-Pretty-Error': 'true' };
  const incoming = await new Promise((resolve, reject) => {
    const options = { method, path: pathname + search, headers: { ...headers, ...internal }, agent: false };
    const outgoing = request(origin, options, resolve).on('error', reject);
    if (body !== undefined) outgoing.write(body);
    outgoing.end();
  });
  const bytes = await buffer(incoming);
  return new Response(bytes.length > 0 ? bytes : null, { status: incoming.statusCode, headers: incoming.headers });
}

/** Replaces `dispatchFetch()`, except for WebSockets. A body must be a string or bytes. */
export function withPlainFetch(miniflare) {
  const { dispatchFetch } = miniflare;
  miniflare.dispatchFetch = async (url, init = {}) =>
    init.headers?.Upgrade ? dispatchFetch(url, init) : send(await miniflare.ready, url, init);
  return miniflare;
}
