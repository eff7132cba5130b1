import type { DatabaseStatus } from 'snowglobe';
import type { Document } from './backend.js';
import { BasicBackend } from './basic.js';
import { answer, headersOf } from './exchange.js';
import { formatJson } from './json.js';
import { probeFeatures } from './probes.js';

/** `snowglobe console` itself does not respond. */
export class ProxyStoppedError extends Error {}

type Target = {
  readonly endpoint: string;
  readonly region: string;
  readonly readOnly: boolean;
  /** Set if the target is read-only despite --write. That can change at any time. */
  readonly writeObstacle?: string;
  readonly isDirectory?: boolean;
};

/** A directory or any DynamoDB endpoint, through `snowglobe console`, which has the credentials and signs the requests. */
export class ProxyBackend extends BasicBackend {
  readonly kind = 'proxy';
  readonly label: string;
  readonly endpoint?: { readonly url: string; readonly region: string };
  override readonly isReadOnly: boolean;
  readonly #token: string;

  private constructor(token: string, { endpoint, region, readOnly, writeObstacle, isDirectory }: Target) {
    super();
    this.#token = token;
    this.label = endpoint.replace(/^https?:\/\/|\/$/g, '');
    if (!isDirectory) this.endpoint = { url: endpoint, region };
    this.isReadOnly = readOnly && writeObstacle === undefined;
  }

  static async connect(token: string): Promise<ProxyBackend> {
    const backend = new ProxyBackend(token, (await send(token, '/_snowglobe/proxy')) as Target);
    // Nobody bills the reads of a directory.
    backend.features = { ...(await probeFeatures(backend)), unmeteredReads: backend.endpoint === undefined };
    return backend;
  }

  async writeObstacle(): Promise<string | undefined> {
    return ((await send(this.#token, '/_snowglobe/proxy')) as Target).writeObstacle;
  }

  call(operation: string, input: Document, patience?: AbortSignal): Promise<Document> {
    return send(this.#token, '/', {
      method: 'POST',
      headers: headersOf(operation),
      body: formatJson(input),
      signal: patience ?? null,
    });
  }

  override async status(): Promise<DatabaseStatus> {
    return (await send(this.#token, '/_snowglobe/status')) as unknown as DatabaseStatus;
  }
}

async function send(token: string, path: string, init: RequestInit = {}): Promise<Document> {
  const response = await fetch(path, { ...init, headers: { ...init.headers, 'x-snowglobe-token': token } }).catch(() => {
    init.signal?.throwIfAborted();
    throw new ProxyStoppedError(`The proxy at ${location.host} is not responding`);
  });
  return answer(await response.text(), response.status);
}
