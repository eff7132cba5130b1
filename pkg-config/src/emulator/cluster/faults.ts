// `db.faults`: makes selected requests fail, arrive late or lose their response, as they may on AWS. The engine matches the requests and
// builds the responses.
// biome-ignore-all lint/correctness/noVoidTypeReturn: on a remote database, these methods return a promise that reports their errors.

import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import type { OperationName } from '../../database/client/operations.js';
import type { Backend } from '../../database/engine/backend.js';
import { type ControlName, RemoteResult } from '../../database/engine/control.js';
import type { Engine } from '../../database/engine/engine.js';

/**
 * The errors that a fault can inject. They are identical to AWS's, and valid for these requests:
 *
 * - `InternalServerError`, `ServiceUnavailable`: every operation. Only these two allow `carriedOut`.
 * - `ThrottlingException`, `RequestLimitExceeded`: operations that read or write items.
 * - `ProvisionedThroughputExceededException`: the same, except SearchVectors and BatchExecuteStatement.
 * - `ConditionalCheckFailedException`: single-item writes with a condition.
 * - `TransactionConflictException`: single-item writes.
 * - `TransactionCanceledException`: transactions. The cancellation reason is a conflict on the first item in `table`.
 * - `TransactionInProgressException`: write transactions.
 * - `LimitExceededException`: CreateTable, UpdateTable and DeleteTable.
 */
export type FaultError =
  | 'ConditionalCheckFailedException'
  | 'InternalServerError'
  | 'LimitExceededException'
  | 'ProvisionedThroughputExceededException'
  | 'RequestLimitExceeded'
  | 'ServiceUnavailable'
  | 'ThrottlingException'
  | 'TransactionCanceledException'
  | 'TransactionConflictException'
  | 'TransactionInProgressException';

/**
 * The requests that a fault matches, and its effect. It needs `error` or `throttled`, or `delayMs`, which can accompany either. Each
 * attempt of a client counts as a request. Invalid requests do not count.
 */
export interface FaultOptions {
  /** The error to respond with. The request is not executed. */
  error?: FaultError;
  /**
   * Executes the request before returning `error`, as if its response were lost. The AWS SDK's retry then applies a write twice, unless
   * it is a transaction with a `ClientRequestToken`.
   */
  carriedOut?: boolean;
  /**
   * Responds as if the capacity were exhausted. A transaction is cancelled with `ThrottlingError`, which the AWS SDK does not retry. A
   * batch of several items returns those of `table` as unprocessed, but processes at least one.
   */
  throttled?: boolean;
  /** Delays the response, in milliseconds of the database's time, up to one day. A virtual clock skips the delay. */
  delayMs?: number;
  /** The operation to match, such as `'PutItem'`. Default: any. */
  operation?: OperationName;
  /** The name of the table to match, also within batches, transactions and PartiQL statements. Default: any. */
  table?: string;
  /** The number of matching requests to skip first. Default: 0. */
  after?: number;
  /** The number of requests to affect. Default: 1. With `Infinity`, all until the fault is cleared. */
  times?: number;
}

/** The handle of an injected fault. */
export interface Fault {
  /** The number of requests that it has affected. */
  readonly strikes: number;
  /** Removes the fault. It is idempotent, and may be called after the database was closed. */
  clear(): void;
  /** Removes the fault at the end of the scope of `using`. */
  [Symbol.dispose](): void;
}

/** Why a KMS key is inaccessible. `'denied'` causes `AccessDeniedException`, and the others `ValidationException`. */
export type KeyTrouble = 'disabled' | 'pendingDeletion' | 'deleted' | 'denied';

const troubles = ['disabled', 'pendingDeletion', 'deleted', 'denied'];
const known = ['operation', 'table', 'after', 'times', 'error', 'carriedOut', 'throttled', 'delayMs'];

/** Any other string, such as an ARN, would never match. */
const TABLE_NAME = /^[\w.-]{3,255}$/;
/** One day. */
const DELAY_MS_MAX = 86_400_000;
const LATEST_MAX = 64;
/** The engine counts in 32 bits. */
const COUNT_MAX = 2 ** 32 - 1;

/** `db.faults`: injects errors, throttling and delays. If another tab or thread owns the database, the methods return promises. */
export class Faults {
  private readonly controls: FaultControls;
  /** For each of the latest faults, whether it can still affect a request. `shake` warns that its runs do not inherit them. */
  private readonly latest = new Map<FaultId, () => boolean>();

  constructor(private readonly backend: Backend) {
    this.controls = new FaultControls(backend);
  }

  /**
   * Fails or delays the next matching request, from any client. `after` and `times` select other requests than the next.
   *
   * @throws TypeError for invalid options, and for an error that DynamoDB never returns for that operation
   */
  next(options: FaultOptions): Fault {
    return this.handle('faults.next', this.controls.next(options), options.times ?? 1);
  }

  /**
   * Makes a KMS key inaccessible until the fault is cleared. Tables that are encrypted with it can be neither read nor written.
   *
   * Their status becomes `INACCESSIBLE_ENCRYPTION_CREDENTIALS`. They can be deleted, but reject backups and changes to encryption, TTL
   * and Contributor Insights. No further table can use the key. `trouble` defaults to `'disabled'`.
   *
   * @param key the tables' `KMSMasterKeyId`: an id, an alias or an ARN. `'alias/aws/dynamodb'` is the AWS managed key
   *
   * @throws TypeError if `key` is not a non-empty string, or `trouble` is unknown
   */
  loseKey(key: string, trouble: KeyTrouble = 'disabled'): Fault {
    return this.handle('faults.loseKey', this.controls.loseKey(key, trouble), Infinity);
  }

  /** Removes all faults. */
  clear(): void {
    this.latest.clear();
    return this.controls.clear();
  }

  /** On a remote database, `id` and the result are promises. */
  private handle(name: ControlName, id: FaultId | Promise<FaultId>, times: number): Fault {
    if (id instanceof Promise) {
      const fault = id.then((known) => this.handle(name, known, times));
      return RemoteResult.of(name, fault) as unknown as Fault;
    }
    const { backend, controls, latest } = this;
    latest.set(id, () => controls.strikes(id) < times);
    if (latest.size > LATEST_MAX) latest.delete(latest.keys().next().value!);
    const clear = (): void => {
      latest.delete(id);
      const result: unknown = backend.isOpen ? controls.clearOne(id) : undefined;
      // It fails only if the owner is gone, and the fault with it.
      if (result instanceof Promise) return result.catch(() => {}) as never;
    };
    return {
      get strikes() {
        return controls.strikes(id);
      },
      clear,
      [Symbol.dispose]: clear,
    };
  }
}

/** Each engine numbers its own faults. The tag keeps a handle from reaching another fault after a failover or a reload. */
type FaultId = readonly [engineTag: number, number: number];

const engineTags = new WeakMap<Engine, number>();

/** The control methods behind {@link Faults}. They use ids in place of handles, which cannot be sent to another thread. */
export class FaultControls {
  constructor(private readonly backend: Backend) {}

  next(options: FaultOptions): FaultId {
    expect(isRecord(options), 'The fault', options, 'an object');
    rejectUnknown('fault option', options, known);
    const { operation, table, after = 0, times = 1, ...effect } = options;
    expect(operation === undefined || typeof operation === 'string', 'operation', operation, "a name such as 'PutItem'");
    const isName = table === undefined || (typeof table === 'string' && TABLE_NAME.test(table));
    expect(isName, 'table', table, 'a table name, not an ARN');
    expect(isCount(after), 'after', after, 'a non-negative integer');
    expect(times === Infinity || (isCount(times) && times > 0), 'times', times, 'a positive integer, or Infinity');
    checkEffect(effect);
    const fault = { ...effect, operation, table, after };
    return this.add('faults.next', [{ ...fault, times }], (engine) =>
      engine.setFault({ ...fault, times: times === Infinity ? undefined : times }),
    );
  }

  loseKey(key: string, trouble: KeyTrouble): FaultId {
    expect(typeof key === 'string' && key !== '', 'key', key, "a key such as 'alias/orders'");
    expect(troubles.includes(trouble), 'trouble', trouble, `one of ${troubles.join(', ')}`);
    return this.add('faults.loseKey', [key, trouble], (engine) => engine.loseKey(key, trouble));
  }

  strikes([tag, number]: FaultId): number {
    return this.use('faults.strikes', [[tag, number]], (engine) => (isOwn(engine, tag) ? engine.strikes(number) : 0));
  }

  clearOne([tag, number]: FaultId): void {
    return this.use('faults.clearOne', [[tag, number]], (engine) =>
      isOwn(engine, tag) ? engine.clearFault(number) : undefined,
    );
  }

  clear(): void {
    return this.use('faults.clear', [], (engine) => engine.clearFaults());
  }

  private add(name: ControlName, args: readonly unknown[], add: (engine: Engine) => number): FaultId {
    return this.use(name, args, (engine) => {
      if (!engineTags.has(engine)) engineTags.set(engine, Math.random());
      return [engineTags.get(engine)!, add(engine)];
    });
  }

  private use<Result>(name: ControlName, args: readonly unknown[], use: (engine: Engine) => Result): Result {
    return this.backend.control(name, args, (session) => session.use(use));
  }
}

const isOwn = (engine: Engine, tag: number): boolean => engineTags.has(engine) && engineTags.get(engine) === tag;

function checkEffect({ error, carriedOut, throttled, delayMs }: FaultOptions): void {
  expect(error === undefined || typeof error === 'string', 'error', error, "a name such as 'InternalServerError'");
  expect(throttled === undefined || typeof throttled === 'boolean', 'throttled', throttled, 'true or false');
  expect(carriedOut === undefined || typeof carriedOut === 'boolean', 'carriedOut', carriedOut, 'true or false');
  const isDelay = delayMs === undefined || (typeof delayMs === 'number' && delayMs >= 0 && delayMs <= DELAY_MS_MAX);
  expect(isDelay, 'delayMs', delayMs, 'a number of milliseconds, at most one day');
  if (error !== undefined && throttled) throw new TypeError('error and throttled: true are mutually exclusive');
  if (error === undefined && carriedOut) throw new TypeError('carriedOut: true requires error');
  if (error === undefined && !throttled && delayMs === undefined) {
    throw new TypeError('The fault has no effect; it must have error, throttled: true or delayMs');
  }
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= COUNT_MAX;
}
