import type { AutoscaleOptions, Autoscaling, HeatQuery, MetricQuery, ReplayQuery, RequestLogPage, Snowglobe } from 'snowglobe';
import { type Document, type MeasuredMethod, UnavailableError } from './backend.js';
import type { ClusterWatcher } from './cluster.js';
import { ALL_FEATURES } from './features.js';
import { callLocal, LocalBackend } from './local.js';

/** A database of the full entry in this browser: the console's own, or an application's. */
export class BrowserBackend extends LocalBackend<Snowglobe> {
  override features = { ...ALL_FEATURES, buckets: false };
  /** The moment that was asked for last. */
  #then: { readonly second: number; readonly db: Promise<Snowglobe> } | undefined;

  /** Opens the region that this browser keeps. @throws UnavailableError if that cannot be done in this tab */
  static async open(): Promise<BrowserBackend> {
    const { Snowglobe } = await import('snowglobe');
    try {
      const db = await Snowglobe.open({ name: 'console', storage: 'indexeddb', durability: 'relaxed' });
      return new BrowserBackend(db, 'browser', 'this browser (IndexedDB)');
    } catch (error) {
      throw new UnavailableError(error instanceof Error ? error.message : String(error));
    }
  }

  /** A region that this tab has in its memory. */
  static async openInMemory(): Promise<BrowserBackend> {
    const { Snowglobe } = await import('snowglobe');
    return new BrowserBackend(await Snowglobe.open({ storage: 'memory' }), 'browser', 'this tab (memory only)', true);
  }

  override async callThen(second: number, operation: string, input: Document): Promise<Document> {
    if (this.#then?.second !== second) {
      void this.#then?.db.then((db) => db.close()).catch(() => undefined);
      this.#then = { second, db: this.db.at(second * 1_000) };
    }
    return callLocal(await this.#then.db, operation, input);
  }

  override async buckets(): Promise<unknown> {
    return {};
  }

  override watch(watcher: ClusterWatcher): () => void {
    return this.db.cluster.watch((view) => watcher.onView(view));
  }

  override async control(method: string, ...given: readonly unknown[]): Promise<unknown> {
    const methods = this.db.cluster as unknown as Record<string, (...given: readonly unknown[]) => unknown>;
    return methods[method]?.call(this.db.cluster, ...given);
  }

  override autoscale(options: AutoscaleOptions): Promise<Autoscaling> {
    return this.db.autoscale(options);
  }

  override async requests(cursor: string | undefined): Promise<RequestLogPage> {
    return this.db.metrics.requests(cursor);
  }

  override async closeRequests(cursor: string): Promise<void> {
    await this.db.metrics.closeRequests(cursor);
  }

  override async measured(method: MeasuredMethod, query: object): Promise<unknown> {
    const { metrics } = this.db;
    if (method === 'replay') return metrics.replay(query as ReplayQuery);
    return method === 'get' ? metrics.get(query as MetricQuery) : metrics.heat(query as HeatQuery);
  }
}
