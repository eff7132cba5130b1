// Server-sent events on `node:http`: responses that continue for as long as their clients listen.
import type { ServerResponse } from 'node:http';
import { type EventReply, eventText } from '../../server/messages.js';

/** A comment line keeps proxies from closing an idle connection. */
const KEEP_ALIVE_MS = 15_000;
/** A client with this much unsent data is disconnected. When it reconnects, it gets the whole state. */
const BACKLOG_BYTES_MAX = 4 * 1024 * 1024;

/** The open event streams of a server. */
export class EventStreams {
  readonly #responses = new Set<ServerResponse>();
  #isClosed = false;

  /** Sends events until the client leaves or the source ends. */
  open(response: ServerResponse, { subscribe }: EventReply): void {
    // The client can leave, and the server can stop, while a request is authenticated.
    if (this.#isClosed || response.destroyed) {
      response.end();
      return;
    }
    const write = (text: string): void => {
      if (response.writableEnded) return;
      if (response.writableLength > Math.max(BACKLOG_BYTES_MAX, text.length)) response.destroy();
      else response.write(text);
    };
    response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
    write('retry: 1000\n');
    const unsubscribe = subscribe({
      send: (data, name) => write(eventText(data, name)),
      sendShared: (event, onSent) => {
        if (!response.writableEnded) response.write(event, (error) => error ?? onSent());
      },
      end: () => void response.end(),
    });
    const keepAlive = setInterval(() => response.writableLength === 0 && write(': nothing new\n\n'), KEEP_ALIVE_MS).unref();
    this.#responses.add(response);
    response.on('close', () => {
      this.#responses.delete(response);
      clearInterval(keepAlive);
      unsubscribe();
    });
  }

  /** Ends all streams, and opens no more. */
  close(): void {
    this.#isClosed = true;
    for (const response of this.#responses) response.end();
  }
}
