// Reads and decompresses request bodies on `node:http`.
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { createBrotliDecompress, createGunzip, createInflate } from 'node:zlib';
import { bodyBytesMax, joined } from '../../../base/bytes.js';

/** An oversized body is drained up to this length, and then abandoned. */
const drainedBytesMax = 8 * bodyBytesMax;

export interface Body {
  readonly bytes: Uint8Array;
  /** False if the client may still be sending it. */
  readonly isComplete: boolean;
}

/** The number of requests per connection that are waiting for their body. */
const pendingBodies = new WeakMap<Socket, number>();

/** Reads a body up to the engine's size limit. Returns undefined if the client disconnected. */
export async function readBody(request: IncomingMessage): Promise<Body | undefined> {
  // Lets the parser deliver the data that arrived with the headers.
  await undefined;
  const bytes = readBuffered(request) ?? (await readInOrder(request));
  return bytes && { bytes, isComplete: request.complete || bytes.length === Number(request.headers['content-length']) };
}

/**
 * The fast path for a body that is uncompressed and already buffered. Waiting for the end of the stream costs a tenth of the server's
 * time for a small request. It does not apply while an earlier body is pending, because a connection's requests must execute in order.
 */
function readBuffered(request: IncomingMessage): Uint8Array | undefined {
  const { 'content-length': length, 'content-encoding': encoding } = request.headers;
  const isBuffered = request.readableLength > 0 && request.readableLength === Number(length);
  if (!isBuffered || encoding !== undefined || pendingBodies.has(request.socket)) return undefined;
  return request.read() as Buffer;
}

/** Waits for a body. Later requests on the connection wait too. */
async function readInOrder(request: IncomingMessage): Promise<Uint8Array | undefined> {
  const { socket } = request;
  pendingBodies.set(socket, (pendingBodies.get(socket) ?? 0) + 1);
  const bytes = await readStream(request);
  const left = (pendingBodies.get(socket) ?? 1) - 1;
  if (left > 0) pendingBodies.set(socket, left);
  else pendingBodies.delete(socket);
  return bytes;
}

/**
 * Reads a body to its end. Invalid compressed data counts as an empty body. It uses events, because async iteration takes as long as
 * everything else that `node:http` does for a small request.
 */
function readStream(request: IncomingMessage): Promise<Uint8Array | undefined> {
  const body = decompressed(request);
  return new Promise((resolve) => {
    const chunks: Uint8Array[] = [];
    let length = 0;
    body.on('data', (chunk: Uint8Array) => {
      // The excess is drained, so that the client can read the error response.
      if (length <= bodyBytesMax) chunks.push(chunk);
      length += chunk.length;
      if (length <= drainedBytesMax) return;
      body.pause();
      resolve(joined(chunks));
    });
    body.on('end', () => resolve(joined(chunks)));
    body.on('error', () => resolve(request.destroyed && !request.complete ? undefined : new Uint8Array(0)));
    body.on('close', () => resolve(undefined));
  });
}

function decompressed(request: IncomingMessage): Readable {
  const encoding = request.headers['content-encoding']?.trim().toLowerCase();
  const decompressor =
    encoding === 'gzip' || encoding === 'x-gzip'
      ? createGunzip()
      : encoding === 'deflate'
        ? createInflate()
        : encoding === 'br'
          ? createBrotliDecompress()
          : undefined;
  if (decompressor === undefined) return request;
  request.on('error', (error) => decompressor.destroy(error));
  return request.pipe(decompressor);
}
