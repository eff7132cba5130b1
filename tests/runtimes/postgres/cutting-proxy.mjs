// A TCP proxy before the test server that can cut off a client within a request, which is all of its messages up to a Sync or a Query.

import { once } from 'node:events';
import { connect, createServer } from 'node:net';

/** Parse, Bind, Describe, Execute and Close. The server responds to them only after a later message. */
const CONTINUES = /[PBDEC]/;

function requestOf(messages) {
  const bytes = Buffer.concat(messages.map((message) => message.bytes));
  const stringsOf = (message) => message.bytes.toString('utf8', 5).split('\0');
  const texts = messages.flatMap((message) => {
    if (message.type === 'P') return stringsOf(message)[1];
    return message.type === 'Q' ? stringsOf(message)[0] : [];
  });
  const ends = [];
  for (const message of messages) ends.push((ends.at(-1) ?? 0) + message.bytes.length);
  /** The offset after a message of the statement with this index. */
  const after = (type, index) => ends.filter((_, at) => messages[at].type === type)[index];
  return { bytes, texts, ends, after };
}

/** Returns a function that takes the chunks of a client. Only its first message has no type. */
function requestReader(onRequest) {
  let [pending, typeBytes, messages] = [Buffer.alloc(0), 0, []];
  return (chunk) => {
    pending = Buffer.concat([pending, chunk]);
    while (pending.length >= typeBytes + 4 && pending.length >= typeBytes + pending.readInt32BE(typeBytes)) {
      const [type, length] = [pending.toString('latin1', 0, typeBytes), typeBytes + pending.readInt32BE(typeBytes)];
      messages.push({ type, bytes: pending.subarray(0, length) });
      [pending, typeBytes] = [pending.subarray(length), 1];
      if (!CONTINUES.test(type)) onRequest(requestOf(messages.splice(0)));
    }
  };
}

/** Returns the `url` that replaces `target`. */
export async function startCuttingProxy(target) {
  const url = new URL(target);
  const address = { host: url.hostname, port: Number(url.port), noDelay: true };
  const sockets = new Set();
  let plan;
  const proxy = {
    onRequest: undefined,
    /**
     * Passes on only the start of the next request for which `offsetOf` returns a length, and nothing in return. `close()` of the result
     * disconnects both sides, and `resume()` sends the rest.
     */
    cut: (offsetOf) =>
      new Promise((resolve) => {
        plan = { offsetOf, resolve };
      }),
    close() {
      listener.close();
      for (const socket of sockets) socket.destroy();
    },
  };
  const listener = createServer({ noDelay: true }, (client) => {
    const server = connect(address).on('data', (chunk) => client.write(chunk));
    for (const [socket, peer] of [
      [client, server],
      [server, client],
    ]) {
      sockets.add(socket.on('error', () => {}).on('close', () => sockets.delete(socket) && peer.end()));
    }
    const forward = (request) => {
      proxy.onRequest?.(request);
      const offset = plan?.offsetOf(request);
      if (offset === undefined) return void server.write(request.bytes);
      server.pause().write(request.bytes.subarray(0, offset));
      plan.resolve({
        close: () => void (client.destroy() && server.resume()),
        resume: () => void server.resume().write(request.bytes.subarray(offset)),
      });
      plan = undefined;
    };
    client.on('data', requestReader(forward));
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  url.port = listener.address().port;
  return Object.assign(proxy, { url: url.href });
}
