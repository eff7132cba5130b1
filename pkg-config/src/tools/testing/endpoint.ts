// Clients of the AWS SDK that an application makes for itself: their requests go to the database of the test.
//
// The AWS SDK reads its endpoint from variables, and so do many applications. In Node nobody listens at the endpoint: requests to it are
// answered in the process, so any number of test files can run at once. Bun and Deno have HTTP clients of their own; there a server listens.
import type { SdkClientConfig } from '../../database/client/sdk-config.js';
import { type Exchange, intercept } from './intercept.js';

/** The endpoints of DynamoDB and of its streams, and that of all services. */
const OWN = ['AWS_ENDPOINT_URL_DYNAMODB', 'AWS_ENDPOINT_URL_DYNAMODB_STREAMS'];
const COMMON = 'AWS_ENDPOINT_URL';
const CREDENTIALS = /^AWS_(ACCESS_KEY_ID|PROFILE|WEB_IDENTITY|CONTAINER_CREDENTIALS)/;

/** Whether a variable leads to credentials. They must stay, because the application may need them for other services. */
export const hasCredentials = (env: NodeJS.ProcessEnv): boolean =>
  Object.keys(env).some((name) => CREDENTIALS.test(name) && env[name] !== '');

/** An endpoint where nobody listens. */
const NOWHERE = 'http://127.0.0.1:1';

/** Whether a value is the address of an endpoint. */
export function isEndpoint(value: unknown): value is string {
  try {
    // The host of `localhost:8000` passes for a protocol.
    return typeof value === 'string' && /^https?:$/.test(new URL(value).protocol);
  } catch {
    return false;
  }
}

interface Server {
  readonly port?: number;
  readonly addr?: { port: number };
  unref(): void;
}

interface Hosts {
  Bun?: { serve(options: object): Server };
  Deno?: {
    serve(options: object, handler: (request: Request) => Promise<Response>): Server;
    permissions: { querySync(permission: { name: string }): { state: string } };
  };
}

/**
 * Answers the requests of clients that the AWS SDK's variables, or `endpoint`, lead to the database. Variables that are missing are set. On a
 * host that does not let it, nothing happens.
 */
export function answerClients(config: SdkClientConfig, endpoint: string | undefined, exchange: Exchange): void {
  if (typeof process !== 'object' || !isAllowed()) return;
  const { env } = process;
  const address = listen(endpoint, exchange);
  const given = [endpoint, ...OWN.map((name) => env[name]), env[COMMON]].filter(isEndpoint);
  if (address === undefined && !intercept([NOWHERE, ...given], exchange)) return;
  for (const name of OWN) env[name] = address ?? (env[name] || endpoint || NOWHERE);
  // If this or its key in a profile is true, clients call AWS.
  env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'] = 'false';
  env['AWS_REGION'] ||= config.region;
  if (hasCredentials(env)) return;
  env['AWS_ACCESS_KEY_ID'] = config.credentials.accessKeyId;
  env['AWS_SECRET_ACCESS_KEY'] = config.credentials.secretAccessKey;
}

/** Deno asks its user before it opens a port or reads a variable, unless that has been allowed. */
function isAllowed(): boolean {
  const { Deno } = globalThis as Hosts;
  return Deno === undefined || ['net', 'env'].every((name) => Deno.permissions.querySync({ name }).state === 'granted');
}

let listening: string | undefined;

/** Starts a server where Node's HTTP client is not Node's own; returns its address. */
function listen(endpoint: string | undefined, exchange: Exchange): string | undefined {
  const { Bun, Deno } = globalThis as Hosts;
  if (Bun === undefined && Deno === undefined) return undefined;
  if (listening !== undefined) return listening;
  const place = { hostname: '127.0.0.1', port: endpoint === undefined ? 0 : Number(new URL(endpoint).port) };
  const fetch = async (request: Request): Promise<Response> => {
    const { pathname, search } = new URL(request.url);
    const headers = Object.fromEntries(request.headers);
    const body = new Uint8Array(await request.arrayBuffer());
    const answer = await exchange({ method: request.method, path: pathname + search, headers, body });
    return new Response(answer.body, answer);
  };
  const server = Bun?.serve({ ...place, fetch }) ?? Deno!.serve({ ...place, onListen: () => undefined }, fetch);
  server.unref();
  listening = `http://127.0.0.1:${server.port ?? server.addr?.port}`;
  return listening;
}
