// The interface through which the commands call DynamoDB, and its implementation for an endpoint.
import { setTimeout as sleep } from 'node:timers/promises';
import { backoffMs } from '../../base/backoff.js';
import { isRecord } from '../../base/checks.js';
import { excerpt } from '../../base/formats/visible.js';
import { statusPath } from '../../database/client/status-route.js';
import { readAccessKeys } from './access-keys.js';
import { awsDomain, type Identity, isAws, resolveIdentity } from './credentials.js';
import { signPost } from './signature.js';
import { UsageError } from './usage.js';

export type Document = Record<string, unknown>;

export interface Client {
  /** The number of write requests to keep in flight. */
  readonly concurrency: number;
  /** Whether no other client can write to the database. */
  readonly isExclusive?: boolean;
  /** Sends a request in DynamoDB JSON, with binary values in base64. @throws ServiceError */
  call(operation: string, input: object): Promise<Document>;
  /** Like BatchWriteItem, but faster, for items of plain JSON. Returns whether it has processed all. @throws ServiceError */
  putPlain?(table: string, items: readonly object[]): Promise<boolean>;
  /** Resolves when all acknowledged writes are durable. An endpoint guarantees that itself. */
  flush(): Promise<void>;
  close(): Promise<void>;
}

/** An error response. `name` is the service's error type. */
export class ServiceError extends Error {
  constructor(
    name: string,
    message: string,
    readonly status: number,
  ) {
    super(message);
    this.name = name;
  }

  /** Whether a retry may succeed. */
  get isTransient(): boolean {
    return this.status >= 500 || /Throttling|ThroughputExceeded|RequestLimitExceeded|TransactionInProgress/.test(this.name);
  }
}

const headersOf = (operation: string): Record<string, string> => ({
  'content-type': 'application/x-amz-json-1.0',
  'x-amz-target': `DynamoDB_20120810.${operation}`,
});

export function parseBody(text: string): Document | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isRecord(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** A proxy or another service may respond with any text, which is then the only explanation. */
export function responseError(text: string, status: number): ServiceError {
  const body = parseBody(text) ?? {};
  const name = String(body['__type'] ?? 'UnknownError').replace(/^.*#/, '');
  const message = body['message'] ?? body['Message'];
  const detail = excerpt(String(message ?? text).trim(), 1_000);
  const isDynamoDb = message !== undefined && '__type' in body;
  return new ServiceError(name, isDynamoDb ? String(message) : `HTTP status ${status}${detail && `: ${detail}`}`, status);
}

/** The retry policy: the delays of the AWS SDK, with more attempts. */
const ATTEMPTS_MAX = 12;
const WAIT_MS = { first: 50, max: 20_000 };

/** Exponential backoff with full jitter. */
export async function backOff(attempt: number): Promise<void> {
  await sleep(Math.random() * backoffMs(WAIT_MS, attempt));
}

/** The endpoint that the environment sets for a service, with the precedence of AWS's SDKs. @throws UsageError */
export function endpointFromEnvironment(service: 'DYNAMODB' | 'S3' = 'DYNAMODB'): string | undefined {
  const { env } = process;
  if (env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS']?.toLowerCase() === 'true') return undefined;
  const variable = [`AWS_ENDPOINT_URL_${service}`, 'AWS_ENDPOINT_URL'].find((name) => env[name]);
  return variable && urlOf(variable, env[variable]!).href;
}

export class EndpointClient implements Client {
  readonly concurrency = 8;

  private constructor(
    readonly url: URL,
    readonly identity: Identity,
  ) {}

  /** `address` is a URL, or `aws`. `flag` is the value of --access-key. @throws UsageError */
  static async open(option: string, address: string, region?: string, flag?: string): Promise<EndpointClient> {
    const url = address === 'aws' ? undefined : urlOf(option, address);
    const isOnAws = url === undefined || isAws(url.hostname);
    // SNOWGLOBE_ACCESS_KEY is never one of AWS's keys, and in `copy` it is the target's.
    const key = flag === undefined && (isOnAws || option === '--from') ? undefined : readAccessKeys(flag)?.[0];
    const identity = await resolveIdentity(isOnAws, region, undefined, key);
    return new EndpointClient(url ?? new URL(`https://dynamodb.${identity.region}.${awsDomain(identity.region)}`), identity);
  }

  /** Uses the given identity instead of the environment's. @throws UsageError */
  static withIdentity(option: string, address: string, identity: Identity): EndpointClient {
    return new EndpointClient(urlOf(option, address), identity);
  }

  get region(): string {
    return this.identity.region;
  }

  /** Below the endpoint's path, which may select a tenant. */
  get statusUrl(): URL {
    const url = new URL(this.url);
    url.pathname = url.pathname.replace(/\/?$/, statusPath);
    return url;
  }

  async call(operation: string, input: object): Promise<Document> {
    const body = JSON.stringify(input);
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.send(operation, body);
      } catch (error) {
        const isTransient = error instanceof ServiceError ? error.isTransient : error instanceof TypeError;
        if (isTransient && attempt < ATTEMPTS_MAX && !isUnreachable(error)) await backOff(attempt);
        else if (error instanceof ServiceError) throw error;
        else throw new Error(`${this.url.origin} is unreachable: ${reasonOf(error)}`);
      }
    }
  }

  private async send(operation: string, body: string): Promise<Document> {
    const headers = await signPost(
      await this.identity.credentials(),
      this.identity.region,
      this.url,
      headersOf(operation),
      body,
    );
    const response = await fetch(this.url, { method: 'POST', headers, body });
    const text = await response.text();
    const output = response.status === 200 ? parseBody(text) : undefined;
    if (output === undefined) throw responseError(text, response.status);
    return output;
  }

  /** Sends a signed request to one of the routes of `snowglobe serve`. */
  async post(path: string | URL, body: string, signal: AbortSignal | null = null): Promise<Response> {
    const url = new URL(path, this.url);
    const headers = await signPost(await this.identity.credentials(), this.identity.region, url, {}, body);
    return fetch(url, { method: 'POST', headers, body, signal });
  }

  async flush(): Promise<void> {}

  async close(): Promise<void> {}
}

/** Retries are pointless if nothing listens at the address. */
const isUnreachable = (error: unknown): boolean => /ECONNREFUSED|ENOTFOUND/.test(reasonOf(error));

export function reasonOf(error: unknown): string {
  const { cause, message } = error as Error & { cause?: { code?: string; message?: string } };
  return cause?.code ?? cause?.message ?? message;
}

function urlOf(option: string, address: string): URL {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol)) {
    throw new UsageError(`${option} must be a URL such as http://127.0.0.1:8000, not '${address}'`);
  }
  if (url.username || url.password) throw new UsageError(`${option} must not contain a user name or password`);
  return url;
}
