import type {
  AutoscaleOptions,
  Autoscaling,
  DatabaseStatus,
  HeatQuery,
  MetricQuery,
  ReplayQuery,
  RequestLogPage,
  Snowglobe,
} from 'snowglobe';
import { fromBase64, toBase64 } from '../../../pkg-config/src/codec/base64-json.js';
import { type Backend, type Document, type Item, type MeasuredMethod, UnavailableError } from './backend.js';
import type { ClusterWatcher } from './cluster.js';
import { answer, headersOf, UNSIGNED } from './exchange.js';
import { ALL_FEATURES } from './features.js';
import { formatJson } from './json.js';

/** A region of the page's own, kept in this browser's IndexedDB. */
export class BrowserBackend implements Backend {
  readonly kind = 'browser';
  readonly label: string;
  readonly features = { ...ALL_FEATURES, buckets: false };
  readonly isReadOnly = false;
  readonly isInMemory: boolean;
  readonly #db: Snowglobe;
  /** The moment that was asked for last. */
  #then: { readonly second: number; readonly db: Promise<Snowglobe> } | undefined;

  private constructor(db: Snowglobe, isInMemory: boolean) {
    this.#db = db;
    this.isInMemory = isInMemory;
    this.label = isInMemory ? 'this tab (memory only)' : 'this browser (IndexedDB)';
  }

  /** Opens the region that this browser keeps. @throws UnavailableError if that cannot be done in this tab */
  static async open(): Promise<BrowserBackend> {
    const { Snowglobe } = await import('snowglobe');
    try {
      return new BrowserBackend(await Snowglobe.open({ name: 'console', storage: 'indexeddb', durability: 'relaxed' }), false);
    } catch (error) {
      throw new UnavailableError(error instanceof Error ? error.message : String(error));
    }
  }

  /** A region that this tab has in its memory. */
  static async openInMemory(): Promise<BrowserBackend> {
    const { Snowglobe } = await import('snowglobe');
    return new BrowserBackend(await Snowglobe.open({ storage: 'memory' }), true);
  }

  call(operation: string, input: Document): Promise<Document> {
    return ask(this.#db, operation, input);
  }

  async callThen(second: number, operation: string, input: Document): Promise<Document> {
    if (this.#then?.second !== second) {
      void this.#then?.db.then((db) => db.close()).catch(() => undefined);
      this.#then = { second, db: this.#db.at(second * 1_000) };
    }
    return ask(await this.#then.db, operation, input);
  }

  scanUnmetered(input: Document): Promise<readonly Item[]> {
    const query = JSON.parse(JSON.stringify(input), fromBase64) as { TableName: string };
    let stop = () => {};
    return new Promise<readonly Item[]>((resolve, reject) => {
      stop = this.#db.live(query, ({ Items }) => resolve(JSON.parse(JSON.stringify(Items, toBase64)) as Item[]), reject);
    }).finally(() => stop());
  }

  async buckets(): Promise<unknown> {
    return {};
  }

  /** A page that is left has no time to save anything, so it saves after each change. */
  settle(): Promise<void> {
    return this.#db.flush();
  }

  watch(watcher: ClusterWatcher): () => void {
    return this.#db.cluster.watch((view) => watcher.onView(view));
  }

  async control(method: string, ...given: readonly unknown[]): Promise<unknown> {
    const methods = this.#db.cluster as unknown as Record<string, (...given: readonly unknown[]) => unknown>;
    return methods[method]?.call(this.#db.cluster, ...given);
  }

  autoscale(options: AutoscaleOptions): Promise<Autoscaling> {
    return this.#db.autoscale(options);
  }

  status(): Promise<DatabaseStatus> {
    return this.#db.status();
  }

  async requests(cursor: string | undefined): Promise<RequestLogPage> {
    return this.#db.metrics.requests(cursor);
  }

  async closeRequests(cursor: string): Promise<void> {
    await this.#db.metrics.closeRequests(cursor);
  }

  async measured(method: MeasuredMethod, query: object): Promise<unknown> {
    const { metrics } = this.#db;
    if (method === 'replay') return metrics.replay(query as ReplayQuery);
    return method === 'get' ? metrics.get(query as MetricQuery) : metrics.heat(query as HeatQuery);
  }
}

/** Calls an operation in the same JSON that an endpoint reads and writes, so that the page has one representation of everything. */
async function ask(db: Snowglobe, operation: string, input: Document): Promise<Document> {
  const request = new Request('https://snowglobe.invalid/', {
    method: 'POST',
    headers: { ...headersOf(operation), authorization: UNSIGNED },
    body: formatJson(input),
  });
  const response = await db.fetch(request);
  return answer(await response.text(), response.status);
}
