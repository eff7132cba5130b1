// The frames of the RPC method `snowglobe(bytes)`. Errors travel as values, because RPC would strip their classes.
//
//   request  := version:u8 length:u8 operation tree      an empty operation is an HTTP exchange
//   response := version:u8 0 tree | version:u8 1 json    the JSON describes an error
//
// Workers and objects of two releases overlap in a deployment. So a release accepts the previous version and responds in it, and the first
// byte of a request and the layout of an error never change.
import { bodyBytesMax } from '../base/bytes.js';
import { isRecord } from '../base/checks.js';
import { DynamoDBServiceException, type ServiceFailure } from '../base/errors.js';
import { fromBase64, toBase64 } from '../codec/base64-json.js';
import type { EncodedRequest } from '../engine/backend.js';

const VERSION = 1;
const HEADER_BYTES = 2;
const Outcome = { Success: 0, Failure: 1 } as const;

/** DynamoDB's limit, plus room for HTTP headers. It keeps requests below the 32 MiB of an RPC message. */
export const REQUEST_BYTES_MAX = bodyBytesMax + 256 * 1024;

export type Failure = Omit<ServiceFailure, 'metadata'>;

export const TOO_LARGE: Failure = {
  name: 'RequestEntityTooLargeException',
  status: 413,
  message: 'The request exceeds the limit of 16 MB',
};

const malformed = (what: string): Failure => ({
  name: 'SerializationException',
  status: 400,
  message: `Malformed ${what}. Call a SnowglobeObject through connect() of snowglobe/cloudflare`,
});

const unknownVersion = (sender: string, version: number): Failure => ({
  name: 'ProtocolVersionException',
  status: 400,
  message: `The ${sender} uses version ${version} of the protocol, and its peer supports version ${VERSION}. Deploy the same release of snowglobe to both`,
});

/** @param operation an ASCII name of at most 255 characters */
export function requestFrame(operation: string, tree: Uint8Array): Uint8Array {
  const frame = new Uint8Array(HEADER_BYTES + operation.length + tree.length);
  frame[0] = VERSION;
  frame[1] = operation.length;
  for (let at = 0; at < operation.length; at += 1) frame[HEADER_BYTES + at] = operation.charCodeAt(at);
  frame.set(tree, HEADER_BYTES + operation.length);
  return frame;
}

/** A tree starts with its tag and the length of the rest. */
const isWhole = (tree: Uint8Array): boolean =>
  tree.length >= 5 && (tree[1]! | (tree[2]! << 8) | (tree[3]! << 16) | (tree[4]! << 24)) === tree.length - 5;

/** The engine validates the contents of the tree. */
export function parseRequest(frame: unknown): EncodedRequest | Failure {
  if (!(frame instanceof Uint8Array) || frame.length < HEADER_BYTES) return malformed('RPC request');
  if (frame[0] !== VERSION) return unknownVersion('Worker', frame[0]!);
  if (frame.length > REQUEST_BYTES_MAX) return TOO_LARGE;
  const start = HEADER_BYTES + frame[1]!;
  const bytes = frame.subarray(start);
  if (!isWhole(bytes)) return malformed('RPC request');
  const operation = start === HEADER_BYTES ? undefined : String.fromCharCode(...frame.subarray(HEADER_BYTES, start));
  return { operation, bytes };
}

function responseFrame(outcome: number, body: Uint8Array): Uint8Array {
  const frame = new Uint8Array(HEADER_BYTES + body.length);
  frame[0] = VERSION;
  frame[1] = outcome;
  frame.set(body, HEADER_BYTES);
  return frame;
}

export const successFrame = (tree: Uint8Array): Uint8Array => responseFrame(Outcome.Success, tree);

export const failureFrame = (failure: Failure): Uint8Array =>
  responseFrame(Outcome.Failure, new TextEncoder().encode(JSON.stringify(failure, toBase64)));

/** Returns the tree of a successful response. */
export function parseResponse(frame: unknown): Uint8Array | Failure {
  // The request may have been executed, so these are server errors.
  const invalid = (failure = malformed('RPC response')): Failure => ({ ...failure, status: 500 });
  if (!(frame instanceof Uint8Array) || frame.length <= HEADER_BYTES) return invalid();
  const body = frame.subarray(HEADER_BYTES);
  if (frame[1] !== Outcome.Failure) {
    if (frame[0] !== VERSION) return invalid(unknownVersion('Durable Object', frame[0]!));
    return frame[1] === Outcome.Success && isWhole(body) ? body : invalid();
  }
  try {
    const failure: unknown = JSON.parse(new TextDecoder().decode(body), fromBase64);
    const isFailure = isRecord(failure) && typeof failure['name'] === 'string' && typeof failure['status'] === 'number';
    return isFailure ? (failure as unknown as Failure) : invalid();
  } catch {
    return invalid();
  }
}

/** Describes any error as one of DynamoDB's API. */
export function failureOf(error: unknown): Failure {
  if (!(error instanceof DynamoDBServiceException)) {
    return { name: 'InternalServerError', status: 500, message: error instanceof Error ? error.message : String(error) };
  }
  // The receiver derives the other fields.
  const { name, message, statusCode, $fault, $metadata, $retryable, __type, code, requestId, time, retryable, ...members } =
    error;
  return { name, message, status: statusCode, members };
}
