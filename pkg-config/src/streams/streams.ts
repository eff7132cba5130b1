// `db.streams`: calls functions with a table's changes, in place of AWS Lambda's event source mappings and of Kinesis data
// streams.

import { hostIdle } from '../base/host-timers.js';
import type { Caller } from '../client/caller.js';
import type { Session } from '../engine/session.js';
import type { Feed } from '../types/feed.js';
import type { ChangeRecord, KinesisChange, StreamEvent, StreamEventRecord } from '../types/streams.js';
import type { BatchResponse, FailedBatch } from './delivery.js';
import { recordsThatFit } from './event-size.js';
import { compilePattern, type FilterPattern } from './filter.js';
import type { Positions } from './positions.js';
import { kinesisChange, lambdaRecord } from './render.js';
import { type Plan, StreamSubscription } from './subscription.js';

/** The return value of a function: nothing, or with `reportBatchItemFailures` the records on which it failed. */
// biome-ignore lint/suspicious/noConfusingVoidType: functions that return nothing are the usual ones.
export type HandlerAnswer = BatchResponse | void;

/** A function that is called with each batch of changes. */
export type StreamHandler = (event: StreamEvent) => HandlerAnswer | Promise<HandlerAnswer>;

/** A function that is called with the changes that DynamoDB would send to a Kinesis data stream. */
export type KinesisHandler = (changes: KinesisChange[]) => void | Promise<void>;

/** How batches are made, and what happens if one fails. The options are those of AWS Lambda's event source mappings. */
export interface DeliverySettings<Item> {
  /**
   * With a name, the subscription's position is stored with the database. A later subscription of that name continues there, and
   * `startingPosition` applies only to the first one.
   */
  name?: string;
  /** The most changes in a batch: 1 to 10,000, by default 100. */
  batchSize?: number;
  /**
   * How often a failed batch is tried again. -1, the default, means until it succeeds. The first failure of a batch is in the host's log, unless
   * `onFailure` will be called.
   */
  maximumRetryAttempts?: number;
  /** Cuts a failed batch in two, and tries each half alone. */
  bisectBatchOnFunctionError?: boolean;
  /** Is called with each batch that was given up. This needs a `maximumRetryAttempts` from 0 on. */
  onFailure?: (failure: FailedBatch<Item>) => unknown;
}

/** The options of {@link Streams.subscribe}. */
export interface SubscribeOptions extends DeliverySettings<StreamEventRecord> {
  /** Where to start: after the newest change (`'LATEST'`, the default), or at the oldest that is kept. */
  startingPosition?: 'LATEST' | 'TRIM_HORIZON';
  /** Patterns. The function gets a change if one of them matches. */
  filters?: readonly FilterPattern[];
  /** The same patterns as Lambda takes them: as JSON texts. */
  filterCriteria?: { Filters?: readonly { Pattern?: string }[] };
  /** The function returns the records on which it failed: `{ batchItemFailures: [{ itemIdentifier }] }`. */
  reportBatchItemFailures?: boolean;
}

/** The options of {@link Streams.kinesis}. */
export type KinesisOptions = DeliverySettings<KinesisChange> & {
  /** Where to start: at the oldest change of the last day (`'TRIM_HORIZON'`, the default), or after the newest. */
  startingPosition?: 'LATEST' | 'TRIM_HORIZON';
};

const BATCH_SIZE_MAX = 10_000;
const NAME_LENGTH_MAX = 255;
const deliveryNames = [
  'name',
  'batchSize',
  'maximumRetryAttempts',
  'bisectBatchOnFunctionError',
  'onFailure',
  'startingPosition',
];
const subscribeNames = [...deliveryNames, 'filters', 'filterCriteria', 'reportBatchItemFailures'];

/** `db.streams`: calls functions with the changes of tables. */
export class Streams {
  /** The open subscriptions, with the source and name of those that have one. */
  private readonly subscriptions = new Map<StreamSubscription, string | undefined>();
  private hasNamed = false;

  /** @internal */
  constructor(
    private readonly session: Session,
    private readonly caller: Caller,
    private readonly positions: Positions,
  ) {}

  /**
   * Calls a function with a table's changes, in batches of AWS Lambda's form.
   *
   * @throws TypeError for wrong options; Error if there is no such table, if it has no stream, or if the name is in use
   */
  subscribe(table: string, handler: StreamHandler, options: SubscribeOptions = {}): StreamSubscription {
    if (typeof handler !== 'function')
      throw new TypeError('streams.subscribe() takes a function that is called with each batch');
    checkOptions(options, subscribeNames);
    const accepts = acceptance(options);
    const own = (feeds: readonly Feed[]): Feed[] => feeds.filter((feed) => feed.table === table && feed.kinesis === undefined);
    const isNamed = options.name !== undefined;
    const feed = own(this.session.feeds()).at(-1);
    // A named subscription may have changes left in a stream that is disabled.
    if (feed === undefined || !(feed.isRecording || isNamed)) {
      const isThere = typeof table === 'string' && this.session.contributors(table) !== undefined;
      throw new Error(
        isThere ? `The table ${table} has no stream: enable one with its StreamSpecification` : `There is no table ${table}`,
      );
    }
    const { arn } = feed;
    return this.start<StreamEventRecord>(
      table,
      {
        select: isNamed ? own : (feeds) => feeds.filter((one) => one.arn === arn),
        isReadFromOldest: (one) => one.arn === arn && options.startingPosition === 'TRIM_HORIZON',
        render: (record: ChangeRecord, from: Feed) => {
          const rendered = lambdaRecord(record, from);
          return accepts(rendered) ? rendered : undefined;
        },
        fit: recordsThatFit,
        invoke: (Records) => handler({ Records }),
        functionName: handler.name,
      },
      options,
      options.reportBatchItemFailures === true,
    );
  }

  /**
   * Calls a function with the changes that DynamoDB would send to a Kinesis data stream: those of all tables for which
   * EnableKinesisStreamingDestination names the stream, now or later.
   *
   * @throws TypeError for wrong options
   */
  kinesis(streamArn: string, handler: KinesisHandler, options: KinesisOptions = {}): StreamSubscription {
    if (typeof streamArn !== 'string') throw new TypeError("streams.kinesis() takes a data stream's ARN");
    if (typeof handler !== 'function') throw new TypeError('streams.kinesis() takes a function that is called with each batch');
    checkOptions(options, deliveryNames);
    return this.start<KinesisChange>(
      streamArn,
      {
        select: (feeds) => feeds.filter((feed) => feed.kinesis === streamArn),
        isReadFromOldest: () => options.startingPosition !== 'LATEST',
        render: kinesisChange,
        invoke: handler,
        functionName: handler.name,
      },
      options,
      false,
    );
  }

  /**
   * Returns the names that have a stored position, for a table or for the ARN of a Kinesis data stream.
   *
   * @throws TypeError if that is no string
   */
  async listSubscriptions(source: string): Promise<string[]> {
    if (typeof source !== 'string')
      throw new TypeError("streams.listSubscriptions() takes a table's name or a data stream's ARN");
    return this.positions.run({ action: 'list', source });
  }

  /**
   * Ends a named subscription, and deletes its stored position. Resolves once that is stored: with false if there was none.
   *
   * @throws TypeError for arguments that are no strings
   */
  async removeSubscription(source: string, name: string): Promise<boolean> {
    if (typeof source !== 'string' || typeof name !== 'string') {
      throw new TypeError(
        "streams.removeSubscription() takes a table's name or a data stream's ARN, and a subscription's name",
      );
    }
    this.named(source, name)?.close();
    return (await this.positions.runStored({ action: 'remove', source, name })).length > 0;
  }

  /** @internal */
  rewind(): void {
    for (const subscription of this.subscriptions.keys()) subscription.rewind();
  }

  /** Ends all subscriptions. Stored positions stay. */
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

  private start<Item>(
    source: string,
    what: Pick<Plan<Item>, 'select' | 'isReadFromOldest' | 'render' | 'fit'> & {
      invoke(items: Item[]): unknown;
      readonly functionName: string;
    },
    settings: DeliverySettings<Item>,
    reportBatchItemFailures: boolean,
  ): StreamSubscription {
    const { name } = settings;
    if (name !== undefined && this.named(source, name) !== undefined) {
      throw new Error(`The subscription '${name}' to ${source} is open already: close it first`);
    }
    this.hasNamed ||= name !== undefined;
    const plan: Plan<Item> = {
      select: what.select,
      render: what.render,
      ...(what.fit === undefined ? {} : { fit: what.fit }),
      isReadFromOldest: what.isReadFromOldest,
      position: name === undefined ? undefined : this.positions.of(source, name),
      batchSize: settings.batchSize ?? 100,
      delivery: {
        invoke: what.invoke,
        functionName: what.functionName || 'handler',
        maximumRetryAttempts: settings.maximumRetryAttempts ?? -1,
        bisectBatchOnFunctionError: settings.bisectBatchOnFunctionError === true,
        reportBatchItemFailures,
        onFailure: settings.onFailure,
      },
    };
    const reach = { session: this.session, caller: this.caller };
    const subscription = new StreamSubscription(reach, plan, (closed) => this.subscriptions.delete(closed));
    this.subscriptions.set(subscription, name === undefined ? undefined : keyOf(source, name));
    return subscription;
  }
}

const keyOf = (source: string, name: string): string => JSON.stringify([source, name]);

function acceptance({ filters, filterCriteria }: SubscribeOptions): (record: StreamEventRecord) => boolean {
  expect(filters === undefined || Array.isArray(filters), 'filters', 'a list of patterns');
  const criteria = filterCriteria?.Filters;
  const isAbsent = filterCriteria === undefined;
  expect(isAbsent || Array.isArray(criteria), 'filterCriteria', 'an object with a list of Filters');
  const patterns: unknown[] = [...(filters ?? []), ...(criteria ?? []).map(parsedPattern)];
  const matches = patterns.map((pattern) => compilePattern(pattern));
  return (record) => matches.length === 0 || matches.some((match) => match(record));
}

function parsedPattern(filter: { Pattern?: string }, at: number): unknown {
  try {
    return JSON.parse(filter.Pattern as string);
  } catch {
    throw new TypeError(`filterCriteria.Filters[${at}].Pattern must be a JSON text`);
  }
}

function checkOptions(options: object, names: readonly string[]): void {
  if (typeof options !== 'object' || options === null || Array.isArray(options)) {
    throw new TypeError('The options of a subscription must be an object');
  }
  for (const name of Object.keys(options)) {
    if (!names.includes(name)) throw new TypeError(`Unknown option '${name}'; use one of ${names.join(', ')}`);
  }
  const { batchSize, maximumRetryAttempts, startingPosition, onFailure } = options as SubscribeOptions;
  const { bisectBatchOnFunctionError, reportBatchItemFailures, name } = options as SubscribeOptions;
  // Half a surrogate pair would be stored as another character.
  const isName = typeof name === 'string' && name.length > 0 && name.length <= NAME_LENGTH_MAX && !/\p{Surrogate}/u.test(name);
  expect(name === undefined || isName, 'name', `a string of 1 to ${NAME_LENGTH_MAX} characters`);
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
