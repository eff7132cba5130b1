// Delivers batches to a function. A batch that fails is tried again, cut in two or given up, as AWS Lambda's event source
// mappings do.

import { backoffMs } from '../../base/backoff.js';
import { DatabaseClosedError } from '../../base/errors.js';
import { outsideKvContext } from '../../base/kv-context.js';

/** A batch that was discarded after its retries, in the format that Lambda sends to an on-failure destination. */
export interface FailedBatch<Item> {
  /** The handler, and why the batch was discarded. */
  requestContext: {
    requestId: string;
    /** Derived from the handler's name, because in-process handlers have no ARN. */
    functionArn: string;
    condition: 'RetryAttemptsExhausted';
    /** The number of attempts. */
    approximateInvokeCount: number;
  };
  /** The outcome of the last attempt. */
  responseContext: {
    statusCode: 200;
    executedVersion: '$LATEST';
    /** `'Unhandled'` if the handler threw; null if it reported failed records. */
    functionError: 'Unhandled' | null;
  };
  version: '1.0';
  /** When the batch was discarded. */
  timestamp: string;
  /** The position of the batch in its stream. */
  DDBStreamBatchInfo: {
    shardId: string;
    startSequenceNumber: string;
    endSequenceNumber: string;
    approximateArrivalOfFirstRecord: string;
    approximateArrivalOfLastRecord: string;
    batchSize: number;
    streamArn: string;
  };
  /** The unprocessed records. */
  records: Item[];
  /** The handler's last exception, or an error that lists the records that it reported. */
  error: unknown;
}

/** A partial batch response, with which a handler reports failed records. */
export interface BatchResponse {
  /** The records that failed. Each `itemIdentifier` is a record's `dynamodb.SequenceNumber`. */
  batchItemFailures?: readonly { itemIdentifier?: string | null }[] | null;
}

/** A change, with what is told of it when it fails. */
export interface Delivered<Item> {
  readonly item: Item;
  readonly eventId: string;
  readonly sequenceNumber: string;
  readonly sizeBytes: number;
  readonly arrivedMs: number;
}

export interface DeliveryOptions<Item> {
  readonly functionName: string;
  /** The region's time, in epoch milliseconds. */
  now(): number;
  /** Whether another attempt may start. Otherwise the batch is abandoned. */
  mayInvoke?(): boolean;
  /** Hands a batch to the function. */
  invoke(items: Item[]): unknown;
  readonly maximumRetryAttempts: number;
  readonly bisectBatchOnFunctionError: boolean;
  readonly reportBatchItemFailures: boolean;
  readonly onFailure: ((failure: FailedBatch<Item>) => unknown) | undefined;
  /** Waits before another attempt; false when there is to be none. `retry` is absent if the batch was split instead. */
  pause(milliseconds: number, retry?: Retry): Promise<boolean>;
  /** How often an earlier process has retried the batch that starts with this record. */
  earlierRetries?(sequenceNumber: string): number;
  /** Called when the changes up to this one were handled, or given up. */
  passed(last: Delivered<Item>, isGivenUp: boolean): void;
}

/** The `count`th retry of the batch that starts with a record. */
export interface Retry {
  readonly sequenceNumber: string;
  readonly count: number;
}

const PAUSE_MS = { first: 10, max: 1_000 };

/** Where a batch comes from. */
export interface Origin {
  readonly shardId: string;
  readonly streamArn: string;
}

/** What was done about a batch so far. */
interface Effort {
  /** How often the function was called with it, or with what it was cut from. */
  readonly attempts: number;
  /** How often it was tried again as it was: to cut it does not count. */
  readonly retries: number;
}

/** Delivers a batch. Resolves with true once all of it was handled or given up, and with false if there is to be no other attempt. */
export async function deliver<Item>(
  batch: readonly Delivered<Item>[],
  origin: Origin,
  options: DeliveryOptions<Item>,
  before: Effort = { attempts: 0, retries: 0 },
): Promise<boolean> {
  let rest = batch;
  let { attempts, retries } = before;
  while (rest.length > 0) {
    if (options.mayInvoke?.() === false) return false;
    const outcome = await attempt(rest, options);
    attempts += 1;
    if (outcome.handled > 0) options.passed(rest[outcome.handled - 1]!, false);
    rest = rest.slice(outcome.handled);
    if (rest.length === 0) break;
    // A report cuts the batch where it says; what fails without one is cut in the middle.
    const isHalved = options.bisectBatchOnFunctionError && outcome.isWhole && rest.length > 1;
    const isCut = isHalved || (options.bisectBatchOnFunctionError && outcome.handled > 0);
    const { sequenceNumber } = rest[0]!;
    if (!isCut) retries = Math.max(retries, options.earlierRetries?.(sequenceNumber) ?? 0);
    const isExhausted = options.maximumRetryAttempts >= 0 && retries >= options.maximumRetryAttempts;
    if (attempts === 1) log(origin, options, isExhausted && !isCut, outcome.error);
    if (isExhausted && !isCut) {
      await giveUp(rest, origin, options, Math.max(attempts, retries + 1), outcome);
      options.passed(rest.at(-1)!, true);
      break;
    }
    if (!isCut) retries += 1;
    const pause = backoffMs(PAUSE_MS, attempts - 1);
    if (!(await options.pause(pause, isCut ? undefined : { sequenceNumber, count: retries }))) return false;
    if (isHalved) {
      const middle = Math.ceil(rest.length / 2);
      const isPassed = await deliver(rest.slice(0, middle), origin, options, { attempts, retries });
      return isPassed && deliver(rest.slice(middle), origin, options, { attempts, retries });
    }
  }
  return true;
}

/** Says the first failure of a batch in the host's log, unless `onFailure` will be told. */
function log<Item>({ streamArn }: Origin, options: DeliveryOptions<Item>, isGivenUp: boolean, error: unknown): void {
  const { functionName, maximumRetryAttempts, onFailure } = options;
  const isForEver = maximumRetryAttempts < 0;
  // That the database was closed meanwhile is no fault of the function.
  if ((onFailure !== undefined && !isForEver) || error instanceof DatabaseClosedError) return;
  const again = `The batch will be retried${isForEver ? ' until it succeeds, unless maximumRetryAttempts is set' : ''}`;
  const next = isGivenUp ? 'The batch is discarded' : again;
  console.error(`snowglobe: the function ${functionName} failed on a batch from ${streamArn}. ${next}.`, error);
}

interface Outcome {
  /** How many records from the beginning were handled. */
  readonly handled: number;
  /** Whether all of it failed, and nothing says which record did. */
  readonly isWhole: boolean;
  readonly hasThrown?: boolean;
  readonly error?: unknown;
}

async function attempt<Item>(batch: readonly Delivered<Item>[], options: DeliveryOptions<Item>): Promise<Outcome> {
  try {
    const answer: unknown = await outsideKvContext(
      options.invoke,
      batch.map((one) => one.item),
    );
    return options.reportBatchItemFailures ? reported(batch, answer) : { handled: batch.length, isWhole: false };
  } catch (error) {
    return { handled: 0, isWhole: true, hasThrown: true, error };
  }
}

/** The batch up to the first record that the function reports. Reports that make no sense fail all of it, as on Lambda. */
function reported<Item>(batch: readonly Delivered<Item>[], answer: unknown): Outcome {
  const failures: unknown = (answer as BatchResponse | undefined | null)?.batchItemFailures ?? [];
  if (!Array.isArray(failures)) return { handled: 0, isWhole: true, error: new Error('batchItemFailures is not an array') };
  if (failures.length === 0) return { handled: batch.length, isWhole: false };
  const places = failures.map((failure: { itemIdentifier?: unknown } | null) =>
    batch.findIndex((one) => one.sequenceNumber === failure?.itemIdentifier),
  );
  const numbers = failures.map((failure: { itemIdentifier?: unknown } | null) => String(failure?.itemIdentifier)).join(', ');
  const error = new Error(`The function reported failures: ${numbers}`);
  const isWhole = places.includes(-1);
  return { handled: isWhole ? 0 : Math.min(...places), isWhole, error };
}

async function giveUp<Item>(
  batch: readonly Delivered<Item>[],
  origin: Origin,
  options: DeliveryOptions<Item>,
  attempts: number,
  { hasThrown, error }: Outcome,
): Promise<void> {
  const first = batch[0];
  const last = batch[batch.length - 1];
  if (first === undefined || last === undefined || options.onFailure === undefined) return;
  await outsideKvContext(options.onFailure, {
    requestContext: {
      requestId: first.eventId.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5'),
      functionArn: functionArn(origin.streamArn, options.functionName),
      condition: 'RetryAttemptsExhausted',
      approximateInvokeCount: attempts,
    },
    responseContext: {
      statusCode: 200,
      executedVersion: '$LATEST',
      functionError: hasThrown === true ? 'Unhandled' : null,
    },
    version: '1.0',
    timestamp: new Date(options.now()).toISOString(),
    DDBStreamBatchInfo: {
      shardId: origin.shardId,
      startSequenceNumber: first.sequenceNumber,
      endSequenceNumber: last.sequenceNumber,
      approximateArrivalOfFirstRecord: arrival(first),
      approximateArrivalOfLastRecord: arrival(last),
      batchSize: batch.length,
      streamArn: origin.streamArn,
    },
    records: batch.map((one) => one.item),
    error,
  });
}

/** In the region and account of the stream. */
function functionArn(streamArn: string, name: string): string {
  const [, partition, , region, account] = streamArn.split(':');
  return `arn:${partition}:lambda:${region}:${account}:function:${name}`;
}

/** Without a fraction where the second is whole, as Lambda writes it. */
function arrival({ arrivedMs }: Delivered<unknown>): string {
  return new Date(arrivedMs).toISOString().replace('.000Z', 'Z');
}
