// Reads and unpacks the bodies of requests that `node:http` has received.
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { createBrotliDecompress, createGunzip, createInflate } from 'node:zlib';
import { bodyBytesMax, joined } from '../../base/bytes.js';

/** Where a body that is too long is not even read past any more. */
const skippedBytesMax = 8 * bodyBytesMax;

/** What was read of a body. */
export interface Body {
  readonly bytes: Uint8Array;
  /** False if more of it may still be coming. */
  readonly isWhole: boolean;
}

/** How many requests of a connection are being read whose bodies had not arrived with them. */
const unread = new WeakMap<Socket, number>();

/** Reads and unpacks a body, no further than the engine takes it; undefined when the client is gone. */
export async function readBody(request: IncomingMessage): Promise<Body | undefined> {
  // What came together with the headers can be read once the parser has handed it over.
  await undefined;
  const bytes = arrived(request) ?? (await awaited(request));
  return bytes && { bytes, isWhole: request.complete || bytes.length === Number(request.headers['content-length']) };
}

/**
 * The body of nearly every request: it needs no unpacking and is there already. To wait for the end of its stream takes a tenth of the
 * server's time for a small request. Behind a request that is still being read, it has to wait: requests of a connection are carried out in their order.
 */
function arrived(request: IncomingMessage): Uint8Array | undefined {
  const { 'content-length': length, 'content-encoding': encoding } = request.headers;
  const isThere = request.readableLength > 0 && request.readableLength === Number(length);
  if (!isThere || encoding !== undefined || unread.has(request.socket)) return undefined;
  return request.read() as Buffer;
}

/** Waits for a body. What follows on the connection waits as well. */
async function awaited(request: IncomingMessage): Promise<Uint8Array | undefined> {
  const { socket } = request;
  unread.set(socket, (unread.get(socket) ?? 0) + 1);
  const bytes = await readOn(request);
  const left = (unread.get(socket) ?? 1) - 1;
  if (left > 0) unread.set(socket, left);
  else unread.delete(socket);
  return bytes;
}

/**
 * Reads a body to its end. One that cannot be unpacked is as good as none. (By events: iterating over the stream takes as long as everything
 * that `node:http` does for a small request.)
 */
function readOn(request: IncomingMessage): Promise<Uint8Array | undefined> {
  const body = unpacked(request);
  return new Promise((resolve) => {
    const chunks: Uint8Array[] = [];
    let length = 0;
    body.on('data', (chunk: Uint8Array) => {
      // What follows on too much is read past, so that the client gets to read why it was refused.
      if (length <= bodyBytesMax) chunks.push(chunk);
      length += chunk.length;
      if (length <= skippedBytesMax) return;
      body.pause();
      resolve(joined(chunks));
    });
    body.on('end', () => resolve(joined(chunks)));
    body.on('error', () => resolve(request.destroyed && !request.complete ? undefined : new Uint8Array(0)));
    body.on('close', () => resolve(undefined));
  });
}

function unpacked(request: IncomingMessage): Readable {
  const encoding = request.headers['content-encoding']?.trim().toLowerCase();
  const unpack =
    encoding === 'gzip' || encoding === 'x-gzip'
      ? createGunzip()
      : encoding === 'deflate'
        ? createInflate()
        : encoding === 'br'
          ? createBrotliDecompress()
          : undefined;
  if (unpack === undefined) return request;
  request.on('error', (error) => unpack.destroy(error));
  return request.pipe(unpack);
}
