// The frames of the RPC method `snowglobe(frame, hint)`. Errors travel as values, because RPC would strip their classes.
//
//   request  := version:u8 length:u8 operation body      an empty operation is an HTTP exchange
//   response := version:u8 0 body
//             | version:u8 1 json                        the JSON describes an error
//             | version:u8 2 length:u32 json response    the JSON is the routing of a spread database
//             | version:u8 3 units:f64 response          the consumed capacity, if the hint requests it
//
// A body is a tree, unless the operation's name starts with `#`. Workers and objects of two releases overlap in a deployment, so:
// - A release accepts the previous version, and the first byte of a request and the layout of an error never change.
// - The hint is an argument of its own, which earlier releases ignore. Only a request with a hint gets the routing.
// - A request for any shard but the root has version 2, which an object that would ignore the hint rejects.
// - Version 3 is a batch: see batch-frames.ts.
import { bodyBytesMax } from '../../base/bytes.js';
import { isRecord } from '../../base/checks.js';
import { fromBase64, toBase64 } from '../../base/codec/base64-json.js';
import type { Failure } from '../../base/serialized-error.js';
import type { Routing } from '../../base/types/routing.js';
import type { EncodedRequest } from '../../database/engine/backend.js';
import { type Hint, parseRouting, ROOT } from './shard-map.js';

export const VERSION = 1;
const SHARD_VERSION = 2;
export const HEADER_BYTES = 2;
export const Outcome = { Success: 0, Failure: 1, Routed: 2, Metered: 3, Batch: 4 } as const;
const ROUTED_HEADER_BYTES = HEADER_BYTES + 4;
const METERED_HEADER_BYTES = HEADER_BYTES + 8;

/** The operation that lists the shards. An object without `spread` rejects it with any client error. */
export const SHARDS = '#shards';
/** Its body, to also measure the shards. That takes another call to each. */
export const WITH_STORED_BYTES = 1;

/** The stored size of one object. Its response is a JSON number. */
export const STORED_BYTES = '#storedBytes';

/** `flushArchive()`. Both bodies are empty. */
export const FLUSH_ARCHIVE = '#flushArchive';
/** The same with `restart`. An earlier release would ignore a flag. */
export const RESTART_ARCHIVE = '#restartArchive';

/** The readiness check. Its response is one byte: 1 if the database is ready. */
export const READY = '#ready';
/** Starts a restore from the archive. Repeating it while that runs has no effect. */
export const RESTORE = '#restore';
/** One step of `migrateLayout()`. Its response is a JSON boolean: whether the migration is complete. */
export const MIGRATE_LAYOUT = '#migrateLayout';

/** Whether the bodies of an operation's request and response are arbitrary bytes. */
export const isOpaque = (operation: string | undefined): boolean => operation?.[0] === '#';

/** DynamoDB's limit, plus room for HTTP headers. It keeps requests below the 32 MiB of an RPC message. */
export const REQUEST_BYTES_MAX = bodyBytesMax + 256 * 1024;

export const TOO_LARGE: Failure = {
  name: 'RequestEntityTooLargeException',
  status: 413,
  message: 'The request exceeds the limit of 16 MB',
};

/** Marks the error of a constructor, of which RPC keeps only the message. The object has executed nothing. */
export const MISCONFIGURED = 'Invalid SnowglobeObject configuration: ';

export const GONE: Failure = {
  name: 'ShardUnavailableException',
  status: 503,
  message: 'The object is not a shard of this database',
};

export const malformed = (what: string): Failure => ({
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

/** The position of the body in a request frame. */
export const bodyStart = (frame: Uint8Array): number => HEADER_BYTES + frame[1]!;

/** Prepares a request frame for being sent to a shard. */
export function addressFrame(frame: Uint8Array, shard: number): void {
  frame[0] = shard === ROOT ? VERSION : SHARD_VERSION;
}

/** A tree starts with its tag and the length of the rest. */
const isWhole = (tree: Uint8Array): boolean =>
  tree.length >= 5 && (tree[1]! | (tree[2]! << 8) | (tree[3]! << 16) | (tree[4]! << 24)) === tree.length - 5;

export interface ParsedRequest extends EncodedRequest {
  readonly hint: Hint | undefined;
}

/** The engine validates the contents of the body. */
export function parseRequest(frame: unknown, hint?: Hint): ParsedRequest | Failure {
  if (!(frame instanceof Uint8Array) || frame.length < HEADER_BYTES) return malformed('RPC request');
  const isForShard = frame[0] === SHARD_VERSION && hint !== undefined;
  if (frame[0] !== VERSION && !isForShard) return unknownVersion('Worker', frame[0]!);
  const start = bodyStart(frame);
  const operation = start === HEADER_BYTES ? undefined : String.fromCharCode(...frame.subarray(HEADER_BYTES, start));
  const bytes = frame.subarray(start);
  // A message between shards may contain a request of the maximum size.
  if (isOpaque(operation) && start <= frame.length) return { operation, bytes, hint };
  if (frame.length > REQUEST_BYTES_MAX) return TOO_LARGE;
  return isWhole(bytes) ? { operation, bytes, hint } : malformed('RPC request');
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

/** The response of an object that is not the active shard that the hint names. It has not executed the request. */
export const goneFrame = (): Uint8Array => failureFrame(GONE);

/** Whether a request for a shard was not executed, and should go to the root. */
export const isGone = ({ name, status }: Failure): boolean =>
  name === GONE.name || (name === 'ProtocolVersionException' && status === 400);

/** An object of an earlier release may be unable to parse an opaque operation. */
export const isUnknownOperation = ({ name }: Pick<Error, 'name'>): boolean =>
  /^(?:UnknownOperation|Serialization)Exception$/.test(name);

export function withUnits(response: Uint8Array, units: number): Uint8Array {
  const frame = new Uint8Array(METERED_HEADER_BYTES + response.length);
  frame.set([VERSION, Outcome.Metered]);
  new DataView(frame.buffer).setFloat64(HEADER_BYTES, units, true);
  frame.set(response, METERED_HEADER_BYTES);
  return frame;
}

/** Undoes {@link withUnits}, if the response has any. */
export function splitUnits(frame: unknown): [response: unknown, units?: number] {
  const isMetered = frame instanceof Uint8Array && frame[0] === VERSION && frame[1] === Outcome.Metered;
  if (!isMetered || frame.length < METERED_HEADER_BYTES) return [frame];
  return [frame.subarray(METERED_HEADER_BYTES), new DataView(frame.buffer, frame.byteOffset).getFloat64(HEADER_BYTES, true)];
}

/** Adds the JSON of a {@link Routing} to a response. */
export function withRouting(response: Uint8Array, routingJson: string): Uint8Array {
  const json = new TextEncoder().encode(routingJson);
  const frame = new Uint8Array(ROUTED_HEADER_BYTES + json.length + response.length);
  frame.set([VERSION, Outcome.Routed]);
  new DataView(frame.buffer).setUint32(HEADER_BYTES, json.length, true);
  frame.set(json, ROUTED_HEADER_BYTES);
  frame.set(response, ROUTED_HEADER_BYTES + json.length);
  return frame;
}

/** Undoes {@link withRouting}. Returns undefined for any other response. */
export function splitRouting(frame: unknown): { routing: Routing | undefined; response: Uint8Array } | undefined {
  if (!(frame instanceof Uint8Array) || frame[1] !== Outcome.Routed) return undefined;
  if (frame[0] !== VERSION || frame.length < ROUTED_HEADER_BYTES) return undefined;
  const end = ROUTED_HEADER_BYTES + new DataView(frame.buffer, frame.byteOffset).getUint32(HEADER_BYTES, true);
  const routing = parseRouting(new TextDecoder().decode(frame.subarray(ROUTED_HEADER_BYTES, end)));
  return { routing, response: frame.subarray(end) };
}

/** Returns the body of a successful response to `operation`. */
export function parseResponse(frame: unknown, operation?: string): Uint8Array | Failure {
  // The request may have been executed, so these are server errors.
  const invalid = (failure = malformed('RPC response')): Failure => ({ ...failure, status: 500 });
  if (!(frame instanceof Uint8Array) || frame.length < HEADER_BYTES) return invalid();
  const body = frame.subarray(HEADER_BYTES);
  if (frame[1] !== Outcome.Failure) {
    if (frame[0] !== VERSION) return invalid(unknownVersion('Durable Object', frame[0]!));
    return frame[1] === Outcome.Success && (isOpaque(operation) || isWhole(body)) ? body : invalid();
  }
  try {
    const failure: unknown = JSON.parse(new TextDecoder().decode(body), fromBase64);
    const isFailure = isRecord(failure) && typeof failure['name'] === 'string' && typeof failure['status'] === 'number';
    return isFailure ? (failure as unknown as Failure) : invalid();
  } catch {
    return invalid();
  }
}
