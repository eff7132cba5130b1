// Where requests go: what an endpoint and the region of the page itself have in common.
import type { AutoscaleOptions, Autoscaling, DatabaseStatus, RequestLogPage } from 'snowglobe';
import type { ClusterWatcher } from './cluster.js';
import type { Features } from './features.js';

/** An attribute value in DynamoDB JSON, binary as base64. */
export type AttributeValue = Record<string, unknown>;
/** An item or a key in DynamoDB JSON. */
export type Item = Record<string, AttributeValue>;
/** A request or a response in DynamoDB JSON. */
export type Document = Record<string, unknown>;

/** A service's refusal: its name and its own sentence. */
export class ServiceError extends Error {
  constructor(
    name: string,
    message: string,
    /** The HTTP status. */
    readonly status = 400,
  ) {
    super(message);
    this.name = name;
  }
}

/** Errors that other credentials would end. */
export const SIGNATURE_ERRORS = [
  'MissingAuthenticationTokenException',
  'IncompleteSignatureException',
  'InvalidSignatureException',
  'UnrecognizedClientException',
];

/** True for a refusal of one of these names. */
export function isRefusal(error: unknown, ...names: readonly string[]): error is ServiceError {
  return error instanceof ServiceError && names.includes(error.name);
}

/** The page's own region cannot be opened here: another tab has it, or the browser keeps nothing for this page. */
export class UnavailableError extends Error {}

/** The methods of `db.metrics` that the page calls. */
export type MeasuredMethod = 'get' | 'heat' | 'replay';

/** The requests to Application Auto Scaling that register a resource's targets and policies. */
export type SavedScaling = readonly (readonly [operation: string, input: object])[];

/** Where the page's requests go. */
export interface Backend {
  /** The console's own database, `snowglobe serve`, an application's database in its page, or the target of `snowglobe console`. */
  readonly kind: 'browser' | 'endpoint' | 'page' | 'proxy';
  readonly label: string;
  /** Where an SDK reaches the database. Undefined if it runs in the browser. */
  readonly endpoint?: { readonly url: string; readonly region?: string };
  /** The methods of a missing feature reject, except that `watch()` reports no views. */
  readonly features: Features;
  /** True if every write is rejected. */
  readonly isReadOnly: boolean;
  /** True for a region in the memory of this tab: it is lost when the tab is closed. */
  readonly isInMemory: boolean;
  /** Calls an operation. After `patience`, nobody waits for the answer any more; the operation goes on all the same. */
  call(operation: string, input: Document, patience?: AbortSignal): Promise<Document>;
  /** Calls an operation on the region as it was at the end of a second since 1970. It only reads. */
  callThen(second: number, operation: string, input: Document): Promise<Document>;
  /** Returns the first result of a Scan or a Query as a live query, which consumes no capacity and is not in the metrics. */
  scanUnmetered(input: Document): Promise<readonly Item[]>;
  /** What `_snowglobe/buckets` answers to a path below it. A region in the browser has no buckets. */
  buckets(path?: string): Promise<unknown>;
  /** Resolves once what was written is where it survives a reload. */
  settle(): Promise<void>;
  /** Tells what is new in the region, until the returned function is called. */
  watch(watcher: ClusterWatcher): () => void;
  /** Calls a method of `db.cluster`, such as `kill`. An endpoint refuses that unless it was started with `--control`. */
  control(method: string, ...given: readonly unknown[]): Promise<unknown>;
  /** Calls `db.autoscale()`. An endpoint that moves no capacity refuses that. */
  autoscale(options: AutoscaleOptions): Promise<Autoscaling>;
  /** Only on a server, where SDKs can set more than `autoscale()` reports, such as cooldowns. */
  saveScaling?(table: string, index: string | undefined): Promise<SavedScaling>;
  restoreScaling?(saved: SavedScaling): Promise<void>;
  /** Calls `db.status()`. */
  status(): Promise<DatabaseStatus>;
  /** Calls `db.metrics.requests()`. */
  requests(cursor: string | undefined): Promise<RequestLogPage>;
  closeRequests(cursor: string): Promise<void>;
  /** Calls a method of `db.metrics`. */
  measured(method: MeasuredMethod, query: object): Promise<unknown>;
}
