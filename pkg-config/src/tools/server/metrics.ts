// Metrics over HTTP, as `snowglobe serve` answers them: in Prometheus's format, by the methods of `db.metrics` for the console, and as
// CloudWatch for its clients. They only read. The methods of a follower return promises.
import { httpControlMethods } from '../../database/engine/control.js';
import type { Metrics } from '../../emulator/metrics/metrics.js';
import type { Denial } from './access.js';
import { readCbor, writeCbor } from './cbor.js';
import { CloudWatchError, callCloudWatch } from './cloudwatch.js';
import { argumentsOf, type BodyReply, json, type ServerRequest } from './messages.js';

/** The methods of `db.metrics` are below this path. */
export const methodsPath = '/_snowglobe/metrics/';
/** CloudWatch's service, by the name that its clients send. */
const SERVICE = 'GraniteServiceVersion20100801';
const cborPath = `/service/${SERVICE}/operation/`;
const jsonTarget = `${SERVICE}.`;

const METHODS = httpControlMethods.metrics;

export async function answerPrometheus(metrics: Metrics): Promise<BodyReply> {
  return {
    status: 200,
    headers: { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' },
    body: await metrics.prometheus(),
  };
}

/** Calls the method that the path names. */
export async function answerMethod(metrics: Metrics, { method, path, body }: ServerRequest): Promise<BodyReply> {
  const asked = path.slice(methodsPath.length);
  const name = METHODS.find((known) => known === asked);
  if (name === undefined) return json(404, { message: `Unknown method '${asked}'; use one of ${METHODS.join(', ')}` });
  if (method !== 'POST') return json(405, { message: `${name} requires POST` });
  try {
    return json(200, await (metrics[name] as (...given: unknown[]) => unknown)(...argumentsOf(body)));
  } catch (error) {
    if (!(error instanceof TypeError || error instanceof SyntaxError)) throw error;
    return json(400, { message: error.message });
  }
}

export function isCloudWatch({ method, path, headers }: ServerRequest): boolean {
  return method === 'POST' && (path.startsWith(cborPath) || headers['x-amz-target']?.startsWith(jsonTarget) === true);
}

/** Answers an operation of CloudWatch, in CBOR or in AWS's JSON. */
export async function answerCloudWatch(metrics: Metrics, request: ServerRequest): Promise<BodyReply> {
  const { path, headers, body } = request;
  try {
    const isCbor = path.startsWith(cborPath);
    const operation = isCbor ? path.slice(cborPath.length) : headers['x-amz-target']!.slice(jsonTarget.length);
    const input = isCbor ? (body.length === 0 ? {} : readCbor(body)) : JSON.parse(new TextDecoder().decode(body));
    return encoded(request, 200, await callCloudWatch(metrics, operation, input ?? {}));
  } catch (error) {
    if (error instanceof CloudWatchError) return failure(request, 400, error);
    if (!(error instanceof TypeError || error instanceof SyntaxError)) throw error;
    return failure(request, 400, { name: 'SerializationException', message: error.message });
  }
}

/** The response to a request of CloudWatch without a valid key. */
export function rejectCloudWatch(denial: Denial, request: ServerRequest): BodyReply {
  return failure(request, 401, denial);
}

function failure(request: ServerRequest, status: number, { name, message }: Denial): BodyReply {
  // Clients of the older protocol know errors by shorter codes.
  const headers = { 'x-amzn-query-error': `${name.replace(/Exception$/, '')};Sender` };
  return encoded(request, status, { __type: `com.amazonaws.cloudwatch#${name}`, message }, headers);
}

/** A response in the request's protocol. AWS's JSON has times in seconds. */
function encoded({ path }: ServerRequest, status: number, value: unknown, headers: Record<string, string> = {}): BodyReply {
  if (path.startsWith(cborPath)) {
    const own = { 'content-type': 'application/cbor', 'smithy-protocol': 'rpc-v2-cbor', ...headers };
    return { status, headers: own, body: writeCbor(value) };
  }
  const inSeconds = function (this: Record<string, unknown>, name: string, member: unknown): unknown {
    const own = this[name];
    return own instanceof Date ? own.getTime() / 1000 : member;
  };
  return json(status, JSON.parse(JSON.stringify(value, inSeconds)), headers);
}
