// Reads and decompresses request bodies on `node:http`.
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { createBrotliDecompress, createGunzip, createInflate } from 'node:zlib';
import { bodyBytesMax, joined } from '../../../base/bytes.js';
import type { BodyBudget, Claim } from './body-budget.js';

/** An oversized body is drained up to this length, and then abandoned. */
const drainedBytesMax = 8 * bodyBytesMax;

/** Bodies up to this length never wait for the budget. It is above the size limit of an item. */
const smallBytesMax = 512 * 1024;

interface Content {
  readonly bytes: Uint8Array;
  /** The share of the budget, which the caller releases when it no longer needs the bytes. */
  readonly claim?: Claim | undefined;
  /** Why the body was not read. The request must not be executed, and can be retried. */
  readonly rejection?: string;
}

export interface Body extends Content {
  /** False if the client may still be sending it. */
  readonly isComplete: boolean;
}

/** The last body that each connection is waiting for. */
const pendingBodies = new WeakMap<Socket, Promise<unknown>>();

/** Reads a body up to the engine's size limit. Returns undefined if the client disconnected. */
export async function readBody(request: IncomingMessage, budget: BodyBudget): Promise<Body | undefined> {
  // Lets the parser deliver the data that arrived with the headers.
  await undefined;
  const bytes = readBuffered(request);
  if (bytes !== undefined) return { bytes, isComplete: true };
  const content = await readInOrder(request, budget);
  if (content === undefined) return undefined;
  const isWhole = request.complete || content.bytes.length === Number(request.headers['content-length']);
  return { ...content, isComplete: isWhole && content.rejection === undefined };
}

/**
 * The fast path for a body that is uncompressed and already buffered. Waiting for the end of the stream costs a tenth of the server's
 * time for a small request. It does not apply while an earlier body is pending, because a connection's requests must execute in order.
 */
function readBuffered(request: IncomingMessage): Uint8Array | undefined {
  const { 'content-length': length, 'content-encoding': encoding } = request.headers;
  const isBuffered =
    request.readableLength > 0 && request.readableLength <= smallBytesMax && request.readableLength === Number(length);
  if (!isBuffered || encoding !== undefined || pendingBodies.has(request.socket)) return undefined;
  // Without a size, `read()` returns only the first of the buffered chunks.
  return request.read(request.readableLength) as Buffer;
}

/** Waits for a body. Later bodies on the connection are read after it, so that none overtakes one that waits for the budget. */
async function readInOrder(request: IncomingMessage, budget: BodyBudget): Promise<Content | undefined> {
  const { socket } = request;
  const earlier = pendingBodies.get(socket);
  const read = () => readStream(request, budget);
  const reading = earlier === undefined ? read() : earlier.then(read);
  pendingBodies.set(socket, reading);
  const content = await reading;
  if (pendingBodies.get(socket) === reading) pendingBodies.delete(socket);
  return content;
}

/**
 * Reads a body to its end. Invalid compressed data counts as an empty body. It uses events, because async iteration takes as long as
 * everything else that `node:http` does for a small request.
 */
function readStream(request: IncomingMessage, budget: BodyBudget): Promise<Content | undefined> {
  if (request.destroyed) return Promise.resolve(undefined);
  const body = decompressed(request);
  const declared = body === request ? Number(request.headers['content-length']) : Number.NaN;
  return new Promise((resolve) => {
    let chunks: Uint8Array[] = [];
    let length = 0;
    let claim: Claim | undefined;
    let isSettled = false;
    const settle = (content: Content | undefined): void => {
      if (isSettled) return;
      isSettled = true;
      // The listeners live as long as the request, which a client can prolong.
      chunks = [];
      body.off('data', receive);
      if (body !== request) {
        request.unpipe();
        body.destroy();
      }
      claim?.keep(content?.bytes.length ?? 0);
      resolve(content && { ...content, claim });
    };
    const receive = (chunk: Uint8Array): void => {
      // The excess is drained, so that the client can read the error response.
      if (length <= bodyBytesMax) chunks.push(chunk);
      length += chunk.length;
      if (length > drainedBytesMax) {
        body.pause();
        settle({ bytes: joined(chunks) });
      } else if (claim === undefined && (declared || length) > smallBytesMax) {
        body.pause();
        claim = budget.claim(Math.min(declared || bodyBytesMax, bodyBytesMax), {
          // A body that has arrived can only be waiting for its decompression.
          received: () => (request.complete ? Number.POSITIVE_INFINITY : length),
          buffered: length,
          // Deno decompresses without yielding, so a queue of compressed bodies would otherwise hold up all other requests.
          resume: () => setTimeout(() => body.resume()),
          reject: (rejection) => settle({ bytes: new Uint8Array(0), rejection }),
        });
      }
    };
    body.on('data', receive);
    body.on('end', () => settle({ bytes: joined(chunks) }));
    body.on('error', () => settle(request.destroyed && !request.complete ? undefined : { bytes: new Uint8Array(0) }));
    body.on('close', () => settle(undefined));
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
