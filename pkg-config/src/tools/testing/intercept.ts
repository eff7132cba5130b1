// Answers requests to an endpoint in the process, where Node's HTTP client would open a connection. Its requests and a server of Node's talk over
// two streams instead, so no port is needed.
import type { AsyncResource } from 'node:async_hooks';
import type { Agent, ClientRequest, IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { HttpRequest, HttpResponse } from '../../database/client/http.js';
import { hostModule } from './host.js';
import { INTERCEPTED } from './places.js';

/** Answers a request. */
export type Exchange = (request: HttpRequest) => Promise<HttpResponse>;

/** What Node's agents are asked for a connection with. */
type AddRequest = (this: Agent, request: ClientRequest, options: RequestAddress, ...rest: unknown[]) => void;

interface RequestAddress {
  host?: string;
  port?: number | string;
  headers?: unknown;
}

/** Where the method stays that was there before: test files of one process may each put theirs in its place. */
const original = Symbol.for('snowglobe.addRequest');

/** Address of an endpoint as requests have it. */
function addressOf(protocol: string, host: string, port: string): string {
  const usual = protocol === 'https:' ? '443' : '80';
  return `${protocol}//${host.replace(/^\[|\]$/g, '')}:${port || usual}`;
}

/** For each connection, the protocol and the async context of its client. That determines the request's test, run and source line. */
const clients = new WeakMap<Duplex, { protocol: string; context: AsyncResource }>();

/** Addresses at which requests for DynamoDB are answered here. */
const addresses = new Set<string>();

/**
 * From now on, requests for DynamoDB to one of these endpoints are answered by `exchange`. Other requests go their way, such as those for other
 * services at the same endpoint. False on hosts that have another HTTP client.
 */
export function intercept(endpoints: readonly string[], exchange: Exchange): boolean {
  const http = hostModule('node:http');
  const stream = hostModule('node:stream');
  const hooks = hostModule('node:async_hooks');
  if (http === undefined || stream === undefined || hooks === undefined) return false;
  const isFirst = addresses.size === 0;
  for (const endpoint of endpoints) {
    const { protocol, hostname, port } = new URL(endpoint);
    addresses.add(addressOf(protocol, hostname, port));
  }
  if (isFirst) {
    const server = http.createServer((request, response) => {
      // It fails only if the client gives up in the middle of its request.
      answer(request, response, exchange).catch(() => response.destroy());
    });
    const connect = connector(stream.Duplex);
    divert(http.Agent.prototype, (protocol) => {
      const [near, far] = connect();
      clients.set(far, { protocol, context: new hooks.AsyncResource(INTERCEPTED) });
      server.emit('connection', far);
      // The client has read all, or has given up.
      near.once('close', () => far.destroy());
      return near;
    });
  }
  return true;
}

/** Gives such requests another connection than an agent would. */
function divert(agents: Agent, connect: (protocol: string) => Duplex): void {
  const prototype = agents as unknown as Record<PropertyKey, AddRequest>;
  const former = prototype[original] ?? prototype['addRequest']!;
  // Jest runs test files one after another in a process, each with classes of its own.
  const { Object: own } = globalThis;
  prototype[original] = former;
  prototype['addRequest'] = function (this: Agent, request, options, ...rest) {
    const { host = 'localhost', port = '', headers } = options;
    const isOurs =
      /^DynamoDB/.test(String(request.getHeader('x-amz-target'))) &&
      addresses.has(addressOf(request.protocol, host, String(port))) &&
      headers instanceof own;
    if (isOurs) (request as unknown as { onSocket(socket: Duplex): void }).onSocket(connect(request.protocol));
    else former.call(this, request, options, ...rest);
  };
}

async function answer(request: IncomingMessage, response: ServerResponse, exchange: Exchange): Promise<void> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of request) chunks.push(chunk as Uint8Array);
  const { method = 'GET', url: path = '/' } = request;
  const headers = request.headers as Record<string, string>;
  const { protocol, context } = clients.get(request.socket)!;
  const asked: HttpRequest = { method, path, protocol, headers, body: Buffer.concat(chunks) };
  const { status, headers: given, body } = await context.runInAsyncScope(() => exchange(asked));
  // Each request finds its own way to a database.
  response.writeHead(status, { ...given, connection: 'close', 'content-length': body.length });
  response.end(body);
}

/** Returns a function that makes the two ends of a connection. */
function connector(Stream: typeof Duplex): () => [Duplex, Duplex] {
  class End extends Stream {
    other!: End;
    private goOn: (() => void) | undefined;

    override _read(): void {
      this.goOn?.();
      this.goOn = undefined;
    }
    override _write(chunk: unknown, _encoding: string, done: () => void): void {
      if (this.other.push(chunk)) done();
      else this.other.goOn = done;
    }
    override _final(done: () => void): void {
      this.other.push(null);
      done();
    }
    // What Node's HTTP and the AWS SDK ask of a socket.
    setTimeout = (): this => this;
    setNoDelay = (): this => this;
    setKeepAlive = (): this => this;
    ref = (): this => this;
    unref = (): this => this;
  }
  return () => {
    const ends: [End, End] = [new End(), new End()];
    [ends[0].other, ends[1].other] = [ends[1], ends[0]];
    return ends;
  };
}
