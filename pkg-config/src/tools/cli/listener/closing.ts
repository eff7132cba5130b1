// Closes connections and the listener without losing a response. The system resets a connection that is closed with unread data, and
// a reset can discard what the client has not read yet.
import { type Server, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';
import { promisify } from 'node:util';

/** How long a connection may take to finish once the server wants to close it. */
const graceMs = 5_000;

/** With Node's default backlog, the system queues this many connections. */
const queuedConnectionsMax = 512;

const nextImmediate = promisify(setImmediate);

/** Ends the output, and leaves the connection open until the client closes it. The caller must keep reading. */
export function closeAfterClient(socket: Duplex): void {
  const deadline = setTimeout(() => socket.destroy(), graceMs).unref();
  socket.once('close', () => clearTimeout(deadline)).end();
}

const statusByCode: Record<string, number> = {
  HPE_HEADER_OVERFLOW: 431,
  HPE_CHUNK_EXTENSIONS_OVERFLOW: 413,
  ERR_HTTP_REQUEST_TIMEOUT: 408,
};

/** Handles `clientError` with Node's own responses. Node would close the connection while the request is still arriving. */
export function rejectMalformed(
  { code = '' }: NodeJS.ErrnoException,
  socket: Duplex & { _httpMessage?: ServerResponse | null },
): void {
  const isParseError = code.startsWith('HPE_');
  // The parser discards each further chunk, and reports its error again.
  if (isParseError && socket.writableEnded) return;
  if (socket.writable && !socket._httpMessage?.headersSent) {
    const status = statusByCode[code] ?? 400;
    socket.write(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n\r\n`);
  }
  // After a timeout, the rest of the request could still arrive and be executed.
  if (isParseError) closeAfterClient(socket);
  else socket.destroy();
}

/**
 * The event loop accepts one connection in each iteration, and reads from it in the next. Until then, Node may take it for idle.
 * New requests must wait for this, or their clients reconnect, and the queue never empties.
 */
export async function acceptQueued(server: Server): Promise<void> {
  let [accepted, before] = [0, 0];
  const count = () => {
    accepted += 1;
  };
  server.on('connection', count);
  // A whole iteration lies only between two immediates.
  await nextImmediate();
  do {
    before = accepted;
    await nextImmediate();
  } while (accepted > before && accepted <= queuedConnectionsMax);
  server.off('connection', count);
}

/** Closes the port, and resolves when the requests in flight have finished. */
export function closeServer(server: Server): Promise<void> {
  return new Promise((resolve, reject) => {
    const deadline = setTimeout(() => server.closeAllConnections(), graceMs);
    server.close((error) => {
      clearTimeout(deadline);
      if (error === undefined) resolve();
      else reject(error);
    });
    server.closeIdleConnections();
  });
}
