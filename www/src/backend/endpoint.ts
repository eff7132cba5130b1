import type { AutoscaleOptions, Autoscaling, DatabaseStatus, RequestLogPage } from 'snowglobe';
import { type Backend, type Document, type Item, type MeasuredMethod, type SavedScaling, ServiceError } from './backend.js';
import type { ClusterWatcher } from './cluster.js';
import { answer, headersOf, UNSIGNED } from './exchange.js';
import { ALL_FEATURES } from './features.js';
import { formatJson } from './json.js';
import { type Keys, signed } from './signature.js';
import { readEvents, watchByFetch, watchStream, watchWithProbes } from './stream.js';

/** Makes the endpoint omit its HTTP Basic challenge, for which the browser would open a password dialog. The page has its own form. */
const NO_CHALLENGE = { 'x-requested-with': 'fetch' };

/** True if the endpoint needs a key on every route: it was started with access keys, and without `--no-private`. */
let isPrivate = false;

/** The endpoint that served this page. */
export class EndpointBackend implements Backend {
  readonly kind = 'endpoint';
  readonly label: string;
  readonly endpoint: { readonly url: string };
  readonly features = ALL_FEATURES;
  readonly isReadOnly = false;
  readonly isInMemory = false;
  readonly #origin: string;
  readonly #keys: Keys | undefined;

  constructor(origin: string, keys?: Keys) {
    this.#origin = origin;
    this.#keys = keys;
    this.endpoint = { url: origin };
    this.label = new URL(origin).host;
  }

  /** True if a Snowglobe endpoint answers at the page's origin; a static host does not. */
  async isThere(): Promise<boolean> {
    try {
      const { ok, status, headers } = await fetch(`${this.#origin}/_snowglobe/cluster`, { headers: NO_CHALLENGE });
      isPrivate = status === 401 && headers.get('content-type') === 'application/x-amz-json-1.0';
      return ok || isPrivate;
    } catch {
      return false;
    }
  }

  call(operation: string, input: Document, patience?: AbortSignal): Promise<Document> {
    return this.#ask('/', operation, input, patience);
  }

  callThen(second: number, operation: string, input: Document): Promise<Document> {
    const time = new Date(second * 1_000).toISOString().replace('.000', '');
    return this.#ask(`/_snowglobe/at/${time}`, operation, input);
  }

  async #ask(path: string, operation: string, input: Document, patience?: AbortSignal): Promise<Document> {
    const body = formatJson(input);
    const headers =
      this.#keys === undefined
        ? { ...headersOf(operation), authorization: UNSIGNED }
        : await signed(this.#keys, this.#origin, headersOf(operation), body, path);
    const request = { method: 'POST', headers, body, signal: patience ?? null };
    const response = await fetch(this.#origin + path, request).catch((error: unknown) => {
      throw new Error(
        `the endpoint ${this.label} is not responding (${error instanceof Error ? error.message : String(error)})`,
      );
    });
    return answer(await response.text(), response.status);
  }

  async scanUnmetered(input: Document): Promise<readonly Item[]> {
    const controller = new AbortController();
    const address = `${this.#origin}/_snowglobe/live?${new URLSearchParams({ query: JSON.stringify(input) })}`;
    const response = await fetch(address, { headers: this.#basic(), signal: controller.signal });
    if (!response.ok) await answered(response);
    // WebKit never settles a read that is pending when its request is aborted, so this does not wait for the end of the stream.
    const data = await new Promise<unknown>((resolve, reject) => readEvents(response, resolve).then(resolve, reject));
    controller.abort();
    if (typeof data !== 'string') throw new Error(`the endpoint ${this.label} closed the connection`);
    const first = JSON.parse(data) as { readonly Items?: readonly Item[]; readonly name?: string; readonly message?: string };
    if (first.Items === undefined) throw new ServiceError(first.name ?? 'UnknownError', first.message ?? '');
    return first.Items;
  }

  async buckets(path = ''): Promise<unknown> {
    return answered(await fetch(`${this.#origin}/_snowglobe/buckets${path}`, { headers: this.#basic() }));
  }

  /** What shows the keys where no signature is looked at. */
  #basic(): Record<string, string> {
    const { accessKeyId, secretAccessKey } = this.#keys ?? {};
    if (accessKeyId === undefined) return NO_CHALLENGE;
    const bytes = new TextEncoder().encode(`${accessKeyId}:${secretAccessKey}`);
    return { ...NO_CHALLENGE, authorization: `Basic ${bytes.toBase64()}` };
  }

  async autoscale(options: AutoscaleOptions): Promise<Autoscaling> {
    const { autoscaleBy } = await import('./scaling.js');
    return autoscaleBy(this.#callScaling, options);
  }

  async saveScaling(table: string, index: string | undefined): Promise<SavedScaling> {
    const { registrationsOf } = await import('./scaling.js');
    return registrationsOf(this.#callScaling, table, index);
  }

  async restoreScaling(saved: SavedScaling): Promise<void> {
    for (const [operation, input] of saved) await this.#callScaling(operation, input);
  }

  readonly #callScaling = async (operation: string, input: object): Promise<Document> => {
    const headers = { 'content-type': 'application/x-amz-json-1.1', 'x-amz-target': `AnyScaleFrontendService.${operation}` };
    const request = { method: 'POST', headers: { ...headers, ...this.#basic() }, body: JSON.stringify(input) };
    const response = await fetch(this.#origin, request);
    return answer(await response.text(), response.status);
  };

  /** An endpoint has stored what it has answered. */
  async settle(): Promise<void> {}

  watch(watcher: ClusterWatcher): () => void {
    const address = `${this.#origin}/_snowglobe/watch`;
    // An `EventSource` cannot send a key.
    const watch = (inner: ClusterWatcher) =>
      isPrivate || this.#keys !== undefined ? watchByFetch(address, this.#basic(), inner) : watchStream(address, inner);
    const probe = () => fetch(this.#origin, { method: 'HEAD', cache: 'no-store' });
    return watchWithProbes(watch, probe, watcher);
  }

  control(method: string, ...given: readonly unknown[]): Promise<unknown> {
    return this.#post(`cluster/${method}`, given);
  }

  async status(): Promise<DatabaseStatus> {
    return (await answered(await fetch(`${this.#origin}/_snowglobe/status`, { headers: this.#basic() }))) as DatabaseStatus;
  }

  requests(cursor: string | undefined): Promise<RequestLogPage> {
    return this.#requestLog(cursor, {}) as Promise<RequestLogPage>;
  }

  async closeRequests(cursor: string): Promise<void> {
    // `keepalive` lets it outlive a page that is being closed.
    await this.#requestLog(cursor, { method: 'DELETE', keepalive: true });
  }

  async #requestLog(cursor: string | undefined, init: RequestInit): Promise<unknown> {
    const query = cursor === undefined ? '' : `?${new URLSearchParams({ cursor })}`;
    return answered(await fetch(`${this.#origin}/_snowglobe/requests${query}`, { ...init, headers: this.#basic() }));
  }

  measured(method: MeasuredMethod, query: object): Promise<unknown> {
    return this.#post(`metrics/${method}`, [query]);
  }

  /** Calls a method of the database with its arguments as a list. */
  async #post(path: string, given: readonly unknown[]): Promise<unknown> {
    const request = { method: 'POST', headers: this.#basic(), body: JSON.stringify(given) };
    return answered(await fetch(`${this.#origin}/_snowglobe/${path}`, request));
  }
}

async function answered(response: Response): Promise<unknown> {
  const value = (await response.json()) as unknown;
  if (response.ok) return value;
  throw new Error((value as { readonly message?: string }).message ?? `the endpoint responded with status ${response.status}`);
}
