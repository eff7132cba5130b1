import type { AutoscaleOptions, Autoscaling, DatabaseStatus, RequestLogPage } from 'snowglobe';
import type { Backend, Document, Item, MeasuredMethod } from './backend.js';
import type { ClusterWatcher } from './cluster.js';
import { NO_FEATURES } from './features.js';

const unsupported = (feature: string) => Promise.reject(new Error(`This connection does not support ${feature}`));

/** A target that has only the DynamoDB API. Subclasses add what theirs has beyond it. */
export abstract class BasicBackend implements Backend {
  abstract readonly kind: Backend['kind'];
  abstract readonly label: string;
  features = NO_FEATURES;
  readonly isReadOnly: boolean = false;
  readonly isInMemory: boolean = false;

  abstract call(operation: string, input: Document, patience?: AbortSignal): Promise<Document>;

  /** Like a live query, it reads past the 1 MB limit of a page. */
  async scanUnmetered(input: Document): Promise<readonly Item[]> {
    const operation = 'KeyConditionExpression' in input ? 'Query' : 'Scan';
    const pages: Item[][] = [];
    let { Limit, ExclusiveStartKey } = input as { Limit?: number; ExclusiveStartKey?: unknown };
    do {
      const page = await this.call(operation, {
        ...input,
        ...(Limit && { Limit }),
        ...(!!ExclusiveStartKey && { ExclusiveStartKey }),
      });
      const items = page['Items'] as Item[];
      pages.push(items);
      if (Limit !== undefined) Limit -= Number(page['ScannedCount'] ?? items.length);
      ExclusiveStartKey = page['LastEvaluatedKey'];
    } while (ExclusiveStartKey && (Limit === undefined || Limit > 0));
    return pages.flat();
  }

  async settle(): Promise<void> {}

  watch(_watcher: ClusterWatcher): () => void {
    return () => {};
  }

  status(): Promise<DatabaseStatus> {
    return unsupported('health reports');
  }

  callThen(_second: number, _operation: string, _input: Document): Promise<Document> {
    return unsupported('point-in-time reads');
  }

  buckets(): Promise<unknown> {
    return unsupported('buckets');
  }

  control(_method: string): Promise<unknown> {
    return unsupported('fault injection');
  }

  autoscale(_options: AutoscaleOptions): Promise<Autoscaling> {
    return unsupported('auto scaling');
  }

  requests(_cursor: string | undefined): Promise<RequestLogPage> {
    return unsupported('the request log');
  }

  closeRequests(_cursor: string): Promise<void> {
    return unsupported('the request log');
  }

  measured(_method: MeasuredMethod, _query: object): Promise<unknown> {
    return unsupported('metrics');
  }
}
