// The HTTP server of the commands, on `node:http`. It reads requests, passes them to the routes, and compresses long responses for
// clients that accept it. When it stops, it finishes the requests in flight.
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { crc32 } from '../../../base/checksum.js';
import type { HttpResponse } from '../../../database/client/http.js';
import { type BodyReply, json, type Reply } from '../../server/messages.js';
import { isLoopback } from '../../server/origins.js';
import { type Endpoint, type RouteOptions, Router } from '../../server/routes.js';
import { BodyBudget } from './body-budget.js';
import { acceptQueued, closeAfterClient, closeServer, rejectMalformed } from './closing.js';
import { consoleFiles } from './console-files.js';
import { EventStreams } from './event-stream.js';
import { readBody } from './request-body.js';

export interface ServeOptions extends Omit<RouteOptions, 'files'> {
  port: number;
  /** The address to listen on; loopback by default. */
  host?: string;
  /** The folder with the console's static files. */
  console?: string | undefined;
  /** The timeout for receiving a request, in milliseconds. Slower clients are disconnected. */
  requestTimeoutMs?: number;
}

export interface RunningServer {
  /** Such as `http://127.0.0.1:8000`. */
  readonly url: string;
  /** The routes that need no key although the database has keys. */
  readonly openRoutes: readonly string[];
  /** Stops accepting requests, finishes those in flight, and closes. */
  stop(): Promise<void>;
}

/** The minimum size of a response that is worth compressing. */
const gzipBytesMin = 4_096;

const gzip = promisify(zlib.gzip);

/** The runtime's own checksum is ten times as fast as the engine's. In Deno 2.1, it throws. */
const checksum = ((): typeof crc32 => {
  try {
    zlib.crc32(new Uint8Array(0));
    return zlib.crc32;
  } catch {
    return crc32;
  }
})();

type Routes = Pick<Router, 'answer'> & Partial<Pick<Router, 'openRoutes' | 'close'>>;

/** Starts serving a database. */
export async function serve(endpoint: Endpoint, options: ServeOptions): Promise<RunningServer> {
  const files = options.console === undefined ? undefined : await consoleFiles(options.console);
  return startServer(options, (isOnLoopback) => new Router(endpoint, { ...options, files }, isOnLoopback));
}

/** @throws Error that explains the cause if the port is in use or not permitted */
export async function startServer(
  { port, host = '127.0.0.1', requestTimeoutMs = 60_000 }: Pick<ServeOptions, 'port' | 'host' | 'requestTimeoutMs'>,
  routesFor: (isOnLoopback: boolean) => Routes,
): Promise<RunningServer> {
  const timeouts = {
    requestTimeout: requestTimeoutMs,
    headersTimeout: Math.min(requestTimeoutMs, 20_000),
    connectionsCheckingInterval: Math.min(requestTimeoutMs / 2, 5_000),
  };
  const server = createServer(timeouts).on('clientError', rejectMalformed);
  // Longer than the idle time of common clients' connection pools, so that a client never writes into a connection being closed.
  server.keepAliveTimeout = 65_000;
  await listen(server, port, host);
  const address = server.address() as AddressInfo;
  const router = routesFor(isLoopback(address.address));
  const streams = new EventStreams();
  const budget = new BodyBudget();
  /** Set by a stop. It resolves when the port closes. */
  let stopping: Promise<void> | undefined;
  server.on('request', (request, response) => {
    // It follows the last response of its connection, so its client would never learn its outcome.
    if (request.socket.writableEnded) return;
    handleRequest(router, streams, budget, request, response, () => stopping).catch((error: unknown) => fail(response, error));
  });
  return {
    url: `http://${urlHost(host)}:${address.port}`,
    openRoutes: router.openRoutes ?? [],
    stop: () => {
      stopping = acceptQueued(server);
      streams.close();
      router.close?.();
      return stopping.then(() => closeServer(server));
    },
  };
}

function urlHost(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}

function listen(server: Server, port: number, host: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => reject(listenError(error, port, host)));
    server.listen(port, host, resolve);
  });
}

function listenError(error: NodeJS.ErrnoException, port: number, host: string): Error {
  if (error.code === 'EADDRINUSE')
    return new Error(
      `Port ${port} on ${host} is in use: stop the process that is listening on it, or choose another port with --port`,
    );
  if (error.code === 'EACCES')
    return new Error(`Permission denied for port ${port} on ${host}: choose a port above 1023 with --port`);
  if (error.code === 'EADDRNOTAVAIL' || error.code === 'ENOTFOUND')
    return new Error(`${host} is not an address of this machine: choose another with --host`);
  return error;
}

async function handleRequest(
  router: Routes,
  streams: EventStreams,
  budget: BodyBudget,
  request: IncomingMessage,
  response: ServerResponse,
  stopping: () => Promise<void> | undefined,
): Promise<void> {
  const { method = 'GET', url: path = '/', socket } = request;
  const sourceIp = socket.remoteAddress;
  const body = await readBody(request, budget);
  // The client disconnected during its request.
  if (body === undefined) return;
  const host = request.headers.host || localHost(socket);
  let reply: Reply;
  try {
    if (stopping()) await stopping();
    reply =
      body.rejection === undefined
        ? await router.answer({ method, path, host, headers: headersOf(request), body: body.bytes, sourceIp })
        : json(503, { __type: 'com.amazon.coral.service#ServiceUnavailable', message: body.rejection });
  } finally {
    // Before the response is sent, so that a client that does not read it holds none of the budget.
    body.claim?.release();
  }
  if ('subscribe' in reply) return streams.open(response, reply);
  const sent = 'api' in reply ? await encoded(request, reply.api) : reply;
  // The rest of a body that was too long may still be arriving, and a request in flight during shutdown is the last on its connection.
  if (!body.isComplete || stopping()) response.setHeader('connection', 'close');
  // Node calls this after the last response on a connection.
  if (!body.isComplete) {
    socket.destroySoon = () => {
      request.resume();
      closeAfterClient(socket);
    };
  }
  send(response, sent);
}

/** A response of DynamoDB's API with its checksum, compressed if that is worthwhile. */
async function encoded(request: IncomingMessage, reply: HttpResponse): Promise<HttpResponse> {
  const isLong = reply.body.length >= gzipBytesMin;
  const sent = isLong && acceptsGzip(request.headers['accept-encoding']) ? await compressed(reply) : reply;
  // A browser decompresses what it hands to a page, and the AWS SDK's version 2 would check that against the checksum of what was sent.
  if (sent === reply || request.headers.origin === undefined) sent.headers['x-amz-crc32'] ??= String(checksum(sent.body));
  return sent;
}

/** Whether `Accept-Encoding` lists gzip with a non-zero weight. */
function acceptsGzip(accepted: string | string[] | undefined): boolean {
  const codings = String(accepted ?? '').split(',');
  return codings.some((coding) => /^\s*(?:x-)?gzip\s*(?:;\s*q=(?!0(?:\.0*)?\s*$).*)?$/i.test(coding));
}

async function compressed(reply: HttpResponse): Promise<HttpResponse> {
  // Most clients are local, so speed matters more than size.
  const body = new Uint8Array(await gzip(reply.body, { level: 1 }));
  return { status: reply.status, headers: { ...reply.headers, 'content-encoding': 'gzip' }, body };
}

/** For a request without a `Host` header, which HTTP/1.0 allows. */
function localHost({ localAddress, localPort }: IncomingMessage['socket']): string {
  return localAddress?.includes(':') ? `[${localAddress}]:${localPort}` : `${localAddress}:${localPort}`;
}

/** `node:http` joins repeated headers into one string, except for `set-cookie`. */
function headersOf({ headers }: IncomingMessage): Record<string, string> {
  const cookies = headers['set-cookie'];
  return (cookies === undefined ? headers : { ...headers, 'set-cookie': cookies.join(', ') }) as Record<string, string>;
}

function fail(response: ServerResponse, error: unknown): void {
  console.error('snowglobe:', error);
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const message = 'The request processing has failed because of an unknown error, exception or failure.';
  send(response, json(500, { __type: 'com.amazonaws.dynamodb.v20120810#InternalServerError', message }));
}

/** `node:http` omits the body in the response to a HEAD request. If the handler has omitted it already, its length is unknown. */
function send(response: ServerResponse, { status, headers, body }: BodyReply): void {
  const isOmitted = body.length === 0 && response.req.method === 'HEAD';
  response.writeHead(status, isOmitted ? headers : { ...headers, 'content-length': Buffer.byteLength(body) });
  response.end(body);
}
