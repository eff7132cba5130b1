// The option `onRequest` of `connect()`. An event is derived from the encoded request and response, so it covers every client.
import { elapsedMs } from '../../base/host-timers.js';
import { errorNameIn } from './outcome.js';
import { bodyStart } from './protocol.js';
import { FlatView, inputOf, operationOf, type RequestView, tableNameOf } from './request-view.js';
import { StatementView } from './statement-view.js';

/** A completed request. It has no keys and no attribute values. */
export interface RequestEvent {
  /** Such as `'PutItem'`. */
  readonly operation: string;
  /** The first table that the request names. */
  readonly table: string | undefined;
  /** The name of the object that owns its first key, or else of the one that was called. */
  readonly shard: string;
  /** The name of its error, such as `'ConditionalCheckFailedException'`. */
  readonly error: string | undefined;
  /** The consumed capacity units, including those of indexes. Undefined if the object has reported none. */
  readonly units: number | undefined;
  /** In milliseconds, including the connection's retries. */
  readonly duration: number;
}

/** Receives an event for each request. */
export type RequestEventHandler = (event: RequestEvent) => unknown;

const ACTIONS = ['Get', 'Put', 'Update', 'Delete', 'ConditionCheck'];

function firstTable(input: RequestView): string | undefined {
  const action = input.member('TransactItems')?.element(0);
  const statement = (input.member('Statements') ?? input.member('TransactStatements'))?.element(0) ?? input;
  const members = [
    ...['TableName', 'TableArn', 'ResourceArn'].map((name) => input.member(name)),
    ...ACTIONS.map((name) => action?.member(name)?.member('TableName')),
  ];
  return members.find(Boolean)?.text() ?? input.member('RequestItems')?.firstName() ?? new StatementView(statement).table;
}

/** The client of an endpoint may send any text, which must not reach the operator's metrics. */
function tableOf(operation: string, request: FlatView): string | undefined {
  try {
    return /^[\w.-]{1,255}(?=\/|$)/.exec(tableNameOf(firstTable(inputOf(operation, request)) ?? ''))?.[0];
  } catch {
    // The object reports the invalid JSON.
    return undefined;
  }
}

function httpError(response: FlatView): string | undefined {
  const status = Number(response.member('status')?.text());
  return status >= 400 ? errorNameIn({ status, body: response.member('body')!.bytes()! }) : undefined;
}

const logFailure = (error: unknown): void => console.error('snowglobe: onRequest() failed', error);

/** Follows one request through its attempts. */
export class RequestTrace {
  units: number | undefined;
  readonly #startedAt = elapsedMs();

  /** @param operation empty for an HTTP exchange */
  constructor(
    private readonly handler: RequestEventHandler,
    private readonly operation: string,
    private readonly frame: Uint8Array,
    public shard: string,
  ) {}

  /** Takes the body of the response, or the error. It never throws. */
  finish(outcome: Uint8Array | Error): void {
    const duration = elapsedMs() - this.#startedAt;
    const { handler, frame, shard, units } = this;
    try {
      const request = new FlatView(frame, bodyStart(frame));
      const operation = operationOf(this.operation, request);
      // Health checks and preflights name no operation.
      if (!/^\w{1,64}$/.test(operation)) return;
      const isResponse = outcome instanceof Uint8Array;
      const error = !isResponse ? outcome.name : this.operation === '' ? httpError(new FlatView(outcome)) : undefined;
      const event = { operation, table: tableOf(this.operation, request), shard, error, units, duration };
      Promise.resolve(handler(event)).catch(logFailure);
    } catch (error) {
      logFailure(error);
    }
  }
}
