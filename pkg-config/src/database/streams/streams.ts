// `db.streams`: calls functions with a table's changes, in place of AWS Lambda's event source mappings and of Kinesis data
// streams.

import { isCore } from '../../base/edition.js';
import { hostIdle } from '../../base/host-timers.js';
import { missingFeature } from '../../base/missing-feature.js';
import type { Feed } from '../../base/types/feed.js';
import type { ChangeRecord, KinesisChange, StreamEvent, StreamEventRecord } from '../../base/types/streams.js';
import type { Caller } from '../client/caller.js';
import type { Backend } from '../engine/backend.js';
import type { BatchResponse, FailedBatch } from './delivery.js';
import { recordsThatFit } from './event-size.js';
import { compilePattern, type FilterPattern } from './filter.js';
import type { Mutex, MutexFactory } from './mutex.js';
import type { Positions } from './positions.js';
import { kinesisChange, lambdaRecord } from './render.js';
import { type Plan, StreamSubscription } from './subscription.js';

/** The return value of a handler: nothing, or with `reportBatchItemFailures` the records on which it failed. */
// biome-ignore lint/suspicious/noConfusingVoidType: functions that return nothing are the usual ones.
export type HandlerAnswer = BatchResponse | void;

/** Handles a batch of stream records. */
export type StreamHandler = (event: StreamEvent) => HandlerAnswer | Promise<HandlerAnswer>;

/** Handles the records that DynamoDB would send to a Kinesis data stream. */
export type KinesisHandler = (changes: KinesisChange[]) => void | Promise<void>;

/**
 * Batching and retry options, as in AWS Lambda's event source mappings.
 *
 * A subscription with a `name` stores its position:
 *
 * - The position is saved after each batch, so a crash can redeliver the last batch of each shard. With `durability: 'relaxed'`, it
 *   can redeliver the last 0.1 seconds.
 * - The subscription follows partition splits, and continues from a disabled stream to its successor, even in a recreated table.
 *   Changes made while no stream is enabled are not recorded.
 * - Tabs, followers and instances share the position, and one at a time runs the handler, unless `exclusive` is false.
 * - Positions are per region. Forks, snapshots and backups omit them.
 *
 * For that, an instance holds a lock while there are records:
 *
 * - Tabs of one origin use a Web Lock, also if they connect to a worker. If its holder crashes, another continues immediately. If it
 *   freezes in the handler, the others wait.
 * - Followers use a lock in the owner. After a crash, another continues immediately, or after the failover. If the holder freezes,
 *   another can take over within about seven seconds. So a handler that blocks its thread for that long overlaps with its
 *   successor's call, on the same records.
 * - A shared store uses a lease. After a crash or a freeze, another instance continues when the lease expires. A frozen call can
 *   later overlap with its successor's.
 *
 * A single owner needs no lock. There is none without Web Locks, or through `Snowglobe.connect()` to a database that is not in
 * IndexedDB or OPFS: each subscriber then receives every record, and `exclusive: true` is an error.
 */
export interface DeliverySettings<Item> {
  /**
   * Stores the subscription's position in the database, in about 20 bytes per shard. A later subscription with that table and name
   * resumes there, and ignores `startingPosition`. The name has 1 to 255 characters, and each instance can open it once per table.
   */
  name?: string;
  /**
   * Runs the handler in one tab or instance at a time, among those with the same `name`. Records then repeat only after a failure, and
   * `drained()` also counts what the others have handled. Default: true with a `name`, wherever a lock exists.
   */
  exclusive?: boolean;
  /** Maximum number of records per batch: 1 to 10,000; default 100. */
  batchSize?: number;
  /**
   * How often a failed batch is retried. The default, -1, retries until it succeeds. A batch's first failure is logged to the
   * console, unless `onFailure` will be called.
   */
  maximumRetryAttempts?: number;
  /** Splits a failed batch in two and retries each half separately. Default: false. */
  bisectBatchOnFunctionError?: boolean;
  /** Called with each discarded batch. Requires a `maximumRetryAttempts` of 0 or more. */
  onFailure?: (failure: FailedBatch<Item>) => unknown;
}

/** The options of {@link Streams.subscribe}. */
export interface SubscribeOptions extends DeliverySettings<StreamEventRecord> {
  /** Where to start: after the newest record (`'LATEST'`, the default), or at the oldest retained one. */
  startingPosition?: 'LATEST' | 'TRIM_HORIZON';
  /** Event filter patterns. A record is delivered if any of them matches. By default, all records are delivered. */
  filters?: readonly FilterPattern[];
  /**
   * The same patterns in Lambda's form, as JSON strings. It logs a warning for `numeric` on an item's number, which Lambda never
   * matches.
   */
  filterCriteria?: { Filters?: readonly { Pattern?: string }[] };
  /** Enables partial batch responses: the handler returns `{ batchItemFailures: [{ itemIdentifier }] }`. Default: false. */
  reportBatchItemFailures?: boolean;
  /**
   * Called when records that the subscription was owed have expired or were dropped before it handled them, and before later ones are
   * delivered. A new subscription is owed no record that has already expired. It is retried until it succeeds, and one loss can cause
   * several calls.
   *
   * A stream is removed 24 hours after it was disabled or its table deleted, and its unread records
   * may cause no call unless the table has a new stream by then.
   */
  onGap?: (gap: { TableName: string }) => unknown;
}

/** The options of {@link Streams.kinesis}. */
export type KinesisOptions = DeliverySettings<KinesisChange> & {
  /** Where to start: at the oldest record of the last 24 hours (`'TRIM_HORIZON'`, the default), or after the newest. */
  startingPosition?: 'LATEST' | 'TRIM_HORIZON';
};

const BATCH_SIZE_MAX = 10_000;
const NAME_LENGTH_MAX = 255;
const deliveryNames = [
  'name',
  'exclusive',
  'batchSize',
  'maximumRetryAttempts',
  'bisectBatchOnFunctionError',
  'onFailure',
  'startingPosition',
];
const subscribeNames = [...deliveryNames, 'filters', 'filterCriteria', 'reportBatchItemFailures', 'onGap'];

/**
 * `db.streams`: delivers stream records to handlers. The AWS SDK reads the same records with
 * `new DynamoDBStreamsClient(db.clientConfig())`. Records survive restarts, and expire whether they were processed or not.
 */
export class Streams {
  /** The open subscriptions, with the source and name of those that have one. */
  private readonly subscriptions = new Map<StreamSubscription, string | undefined>();
  private hasNamed = false;

  /** @internal */
  constructor(
    private readonly backend: Backend,
    private readonly caller: Caller,
    private readonly positions: Positions,
    private readonly checkMethod?: (method: string) => void,
    private readonly mutexOf?: MutexFactory,
  ) {}

  /**
   * Delivers a table's stream records to a handler, in batches of AWS Lambda's event format.
   *
   * @throws TypeError for invalid options; Error if the table does not exist or has no stream, or if the name is in use
   */
  subscribe(table: string, handler: StreamHandler, options: SubscribeOptions = {}): StreamSubscription {
    this.checkMethod?.('streams.subscribe');
    if (typeof handler !== 'function') throw new TypeError('streams.subscribe() expects a handler function');
    const delivery = lambdaDelivery(handler, options);
    const own = (feeds: readonly Feed[]): Feed[] => feeds.filter((feed) => feed.table === table && feed.kinesis === undefined);
    const isNamed = options.name !== undefined;
    this.backend.session?.runQueue();
    const feed = own(this.backend.feeds()).at(-1);
    // A named subscription may have changes left in a stream that is disabled.
    if (feed === undefined || !(feed.isRecording || isNamed)) {
      if (isCore || this.backend.hasCoreOwner) throw new Error(`The table ${table} does not exist or has no stream`);
      const isThere = this.backend.describe().partitions.some((partition) => partition.table === table);
      throw new Error(
        isThere ? `The table ${table} has no stream: enable one with its StreamSpecification` : `Table ${table} does not exist`,
      );
    }
    const { arn } = feed;
    return this.start(table, options, {
      ...delivery,
      table,
      select: isNamed ? own : (feeds) => feeds.filter((one) => one.arn === arn),
      isReadFromOldest: (one) => one.arn === arn && options.startingPosition === 'TRIM_HORIZON',
    });
  }

  /**
   * Delivers the records that DynamoDB would send to a Kinesis data stream, from every table that has or later enables it as a
   * destination with EnableKinesisStreamingDestination.
   *
   * For a named subscription, pass the ARN instead of a table name to `listSubscriptions()` and `removeSubscription()`.
   *
   * @throws TypeError for invalid options
   */
  kinesis(streamArn: string, handler: KinesisHandler, options: KinesisOptions = {}): StreamSubscription {
    if (isCore) throw missingFeature('db.streams.kinesis()');
    this.checkMethod?.('streams.kinesis');
    if (typeof streamArn !== 'string') throw new TypeError('streams.kinesis() expects a data stream ARN');
    if (typeof handler !== 'function') throw new TypeError('streams.kinesis() expects a handler function');
    checkOptions(options, deliveryNames);
    this.backend.session?.runQueue();
    return this.start(streamArn, options, {
      ...batching(handler, handler.name, options),
      select: (feeds) => feeds.filter((feed) => feed.kinesis === streamArn),
      isReadFromOldest: () => options.startingPosition !== 'LATEST',
      render: kinesisChange,
    });
  }

  /**
   * Returns the names of the subscriptions with a persisted position, for a table name or the ARN of a Kinesis data stream.
   *
   * @throws TypeError if `source` is not a string
   */
  async listSubscriptions(source: string): Promise<string[]> {
    if (typeof source !== 'string')
      throw new TypeError('streams.listSubscriptions() expects a table name or a data stream ARN');
    return this.positions.run({ action: 'list', source });
  }

  /**
   * Closes a named subscription and deletes its persisted position. Resolves once that is durable, with false if there was none. Close
   * the subscription in all instances first, or they register it again.
   *
   * @throws TypeError if an argument is not a string
   */
  async removeSubscription(source: string, name: string): Promise<boolean> {
    if (typeof source !== 'string' || typeof name !== 'string') {
      throw new TypeError('streams.removeSubscription() expects a table name or a data stream ARN, and a subscription name');
    }
    this.named(source, name)?.close();
    return (await this.positions.runStored({ action: 'remove', source, name })).length > 0;
  }

  /** @internal */
  rewind(isRollback = false): void {
    for (const subscription of this.subscriptions.keys()) subscription.rewind(isRollback);
  }

  /** Closes all subscriptions. Persisted positions are kept. */
  close(): void {
    for (const subscription of [...this.subscriptions.keys()]) subscription.close();
  }

  /** @internal Called when the database closes. A handler that is about to return still gets its position stored. */
  async finish(): Promise<void> {
    if (this.hasNamed) await hostIdle();
    this.positions.close();
  }

  private named(source: string, name: string): StreamSubscription | undefined {
    return [...this.subscriptions].find(([, key]) => key === keyOf(source, name))?.[0];
  }

  private mutex(key: string, isRequired = false): Mutex | undefined {
    try {
      return this.mutexOf?.(key);
    } catch (error) {
      if (isRequired) throw error;
      return undefined;
    }
  }

  private start<Item>(
    source: string,
    { name, exclusive }: DeliverySettings<Item>,
    unnamed: Omit<Plan<Item>, 'position'>,
  ): StreamSubscription {
    if (name !== undefined && this.named(source, name) !== undefined) {
      throw new Error(`The subscription '${name}' to ${source} is already open: close it first`);
    }
    this.hasNamed ||= name !== undefined;
    const mutex = name === undefined || exclusive === false ? undefined : this.mutex(keyOf(source, name), exclusive);
    const plan: Plan<Item> = { ...unnamed, mutex, position: name === undefined ? undefined : this.positions.of(source, name) };
    const reach = { backend: this.backend, caller: this.caller };
    const subscription = new StreamSubscription(reach, plan, (closed) => this.subscriptions.delete(closed));
    this.subscriptions.set(subscription, name === undefined ? undefined : keyOf(source, name));
    return subscription;
  }
}

/** The time of the oldest record that is being delivered; Infinity if there is none. */
export function deliveringSince(streams: Streams): number {
  const readings = [...streams['subscriptions'].keys()].flatMap((subscription) => subscription['readings']);
  return Math.min(...readings.flatMap(({ running, since }) => (running && since) || []));
}

const keyOf = (source: string, name: string): string => JSON.stringify([source, name]);

function batching<Item>(
  invoke: (items: Item[]) => unknown,
  functionName: string,
  settings: DeliverySettings<Item> & Pick<SubscribeOptions, 'reportBatchItemFailures'>,
): Pick<Plan<Item>, 'batchSize' | 'delivery'> {
  return {
    batchSize: settings.batchSize ?? 100,
    delivery: {
      invoke,
      functionName: functionName || 'handler',
      maximumRetryAttempts: settings.maximumRetryAttempts ?? -1,
      bisectBatchOnFunctionError: settings.bisectBatchOnFunctionError === true,
      reportBatchItemFailures: settings.reportBatchItemFailures === true,
      onFailure: settings.onFailure,
    },
  };
}

/** The part of a plan that delivers records as AWS Lambda does. @throws TypeError for invalid options */
export function lambdaDelivery(
  handler: StreamHandler,
  options: SubscribeOptions,
): Pick<Plan<StreamEventRecord>, 'batchSize' | 'delivery' | 'render' | 'fit' | 'onGap'> {
  checkOptions(options, subscribeNames);
  expect(options.onGap === undefined || typeof options.onGap === 'function', 'onGap', 'a function');
  const accepts = acceptance(options);
  return {
    ...batching((Records) => handler({ Records }), handler.name, options),
    fit: recordsThatFit,
    onGap: options.onGap,
    render: (record: ChangeRecord, feed: Feed) => {
      const rendered = lambdaRecord(record, feed);
      return accepts(rendered) ? rendered : undefined;
    },
  };
}

function acceptance({ filters, filterCriteria }: SubscribeOptions): (record: StreamEventRecord) => boolean {
  expect(filters === undefined || Array.isArray(filters), 'filters', 'an array of patterns');
  const criteria = filterCriteria?.Filters;
  const isAbsent = filterCriteria === undefined;
  expect(isAbsent || Array.isArray(criteria), 'filterCriteria', 'an object with a Filters array');
  const patterns: unknown[] = [...(filters ?? []), ...(criteria ?? []).map(parsedPattern)];
  const matches = patterns.map((pattern) => compilePattern(pattern));
  return (record) => matches.length === 0 || matches.some((match) => match(record));
}

function parsedPattern(filter: { Pattern?: string }, at: number): unknown {
  try {
    return JSON.parse(filter.Pattern as string, (name, rules) => {
      if (/^[NS]S?$/.test(name) && Array.isArray(rules) && rules.some((rule) => rule?.numeric))
        console.warn(
          `snowglobe: filterCriteria.Filters[${at}]: in Lambda, numeric never matches an item's numbers, which are strings`,
        );
      return rules;
    });
  } catch {
    throw new TypeError(`filterCriteria.Filters[${at}].Pattern must be a JSON string`);
  }
}

function checkOptions(options: object, names: readonly string[]): void {
  if (typeof options !== 'object' || options === null || Array.isArray(options)) {
    throw new TypeError('The subscription options must be an object');
  }
  for (const name of Object.keys(options)) {
    if (!names.includes(name)) throw new TypeError(`Unknown option '${name}'; use one of ${names.join(', ')}`);
  }
  const { batchSize, maximumRetryAttempts, startingPosition, onFailure } = options as SubscribeOptions;
  const { bisectBatchOnFunctionError, reportBatchItemFailures, name, exclusive } = options as SubscribeOptions;
  // Half a surrogate pair would be stored as another character.
  const isName = typeof name === 'string' && name.length > 0 && name.length <= NAME_LENGTH_MAX && !/\p{Surrogate}/u.test(name);
  expect(name === undefined || isName, 'name', `a string of 1 to ${NAME_LENGTH_MAX} characters`);
  expect(isSwitch(exclusive), 'exclusive', 'true or false');
  expect(!exclusive || isName, 'name', 'set for an exclusive subscription');
  expect(isSwitch(bisectBatchOnFunctionError), 'bisectBatchOnFunctionError', 'true or false');
  expect(isSwitch(reportBatchItemFailures), 'reportBatchItemFailures', 'true or false');
  expect(batchSize === undefined || isWithin(batchSize, 1, BATCH_SIZE_MAX), 'batchSize', `1 to ${BATCH_SIZE_MAX}`);
  expect(
    maximumRetryAttempts === undefined || isWithin(maximumRetryAttempts, -1, 10_000),
    'maximumRetryAttempts',
    '-1 to 10000',
  );
  const isPosition = startingPosition === undefined || startingPosition === 'LATEST' || startingPosition === 'TRIM_HORIZON';
  expect(isPosition, 'startingPosition', "'LATEST' or 'TRIM_HORIZON'");
  expect(onFailure === undefined || typeof onFailure === 'function', 'onFailure', 'a function');
}

function isSwitch(value: unknown): boolean {
  return value === undefined || typeof value === 'boolean';
}

function isWithin(value: unknown, min: number, max: number): boolean {
  return typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max;
}

function expect(holds: boolean, option: string, wanted: string): void {
  if (!holds) throw new TypeError(`${option} must be ${wanted}`);
}
