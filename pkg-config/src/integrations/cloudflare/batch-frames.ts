// The frames that carry several calls in one RPC. They contain the frames of protocol.ts.
//
//   request  := 3 length:u8 operation flags:u8 (length:u32 request)+
//   response := 1 4 (length:u32 response)+      in the order of the requests
//             | an error, which applies to all of them
//
// An earlier release rejects the version, and executes nothing. The operation is only for wrappers of the RPC method: it is that of the first
// write, if there is one, so that a batch never looks like a read unless it is one.
import { bodyStart, HEADER_BYTES, Outcome, VERSION } from './protocol.js';

const BATCH_VERSION = 3;
const LENGTH_BYTES = 4;
/** A large call of the sender may be waiting in the object's queue. */
const FOLLOWS_LARGE = 1;
const RESPONSE_HEADER = [VERSION, Outcome.Batch];

/** It bounds the work of an invocation. An object rejects a longer batch, so it cannot be raised. */
export const BATCH_CALLS_MAX = 128;
/** An RPC message has 32 MiB. */
const MESSAGE_BYTES_MAX = 24 * 2 ** 20;

export interface Batch {
  readonly frames: readonly Uint8Array[];
  readonly followsLarge: boolean;
}

function join(header: readonly number[], frames: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const joined = new Uint8Array(frames.reduce((bytes, { length }) => bytes + LENGTH_BYTES + length, header.length));
  joined.set(header);
  let at = header.length;
  for (const frame of frames) {
    for (let shift = 0; shift < 32; shift += 8) joined[at++] = frame.length >>> shift;
    joined.set(frame, at);
    at += frame.length;
  }
  return joined;
}

function split(joined: Uint8Array, start: number): Uint8Array[] | undefined {
  const frames: Uint8Array[] = [];
  let at = start;
  while (at + LENGTH_BYTES <= joined.length && frames.length < BATCH_CALLS_MAX) {
    const length = (joined[at]! | (joined[at + 1]! << 8) | (joined[at + 2]! << 16) | (joined[at + 3]! << 24)) >>> 0;
    at += LENGTH_BYTES + length;
    frames.push(joined.subarray(at - length, at));
  }
  return at === joined.length && frames.length > 0 ? frames : undefined;
}

/** @param label the request whose operation the batch shows */
export const batchRequest = ({ frames, followsLarge }: Batch, label: Uint8Array): Uint8Array =>
  join([BATCH_VERSION, ...label.subarray(1, bodyStart(label)), followsLarge ? FOLLOWS_LARGE : 0], frames);

export const isBatch = (frame: unknown): frame is Uint8Array => frame instanceof Uint8Array && frame[0] === BATCH_VERSION;

/** Undefined if it is malformed. */
export function parseBatch(frame: Uint8Array): Batch | undefined {
  const start = bodyStart(frame);
  const frames = split(frame, start + 1);
  return frames && { frames, followsLarge: (frame[start]! & FOLLOWS_LARGE) !== 0 };
}

/**
 * The client bounds a response by the size of its items, but an encoding can be several times larger. A response that exceeds a message is
 * streamed, because its writes cannot be repeated. The stream removes each one from `responses`: an isolate has no room for a copy of all.
 */
export function batchResponse(responses: Uint8Array[]): Uint8Array | ReadableStream {
  if (responses.reduce((bytes, { length }) => bytes + length, 0) <= MESSAGE_BYTES_MAX) return join(RESPONSE_HEADER, responses);
  const header = [...RESPONSE_HEADER];
  return new ReadableStream({
    type: 'bytes',
    pull(controller) {
      controller.enqueue(join(header.splice(0), responses.splice(0, 1)));
      if (responses.length === 0) controller.close();
    },
  });
}

/** Undefined for any other response. */
export const splitResponses = (frame: unknown): Uint8Array[] | undefined =>
  frame instanceof Uint8Array && frame[0] === VERSION && frame[1] === Outcome.Batch ? split(frame, HEADER_BYTES) : undefined;
