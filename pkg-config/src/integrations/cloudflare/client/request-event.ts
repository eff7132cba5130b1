// The option `onRequest` of `connect()`. An event is derived from the encoded request and response, so it covers every client.
import { elapsedMs } from '../../../base/host-timers.js';
import { firstTable, type RequestEventHandler, reportRequest } from '../../../base/request-event.js';
import { bodyStart } from '../protocol.js';
import { FlatView, inputOf, operationOf, type RequestView } from '../request-view.js';
import { errorNameIn } from './outcome.js';

const childOf = (view: RequestView | undefined, step: string | number): RequestView | undefined =>
  typeof step === 'number' ? view?.element(step) : view?.member(step);

function tableOf(operation: string, request: FlatView): string | undefined {
  try {
    const input = inputOf(operation, request);
    return firstTable((...path) => {
      const field = path.reduce<RequestView | undefined>(childOf, input);
      return field?.text() ?? field?.firstName();
    });
  } catch {
    // The object reports the invalid JSON.
    return undefined;
  }
}

function httpError(response: FlatView): string | undefined {
  const status = Number(response.member('status')?.text());
  return status >= 400 ? errorNameIn({ status, body: response.member('body')?.bytes() ?? new Uint8Array(0) }) : undefined;
}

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
    const request = new FlatView(frame, bodyStart(frame));
    const operation = operationOf(this.operation, request);
    const isResponse = outcome instanceof Uint8Array;
    const error = !isResponse ? outcome.name : this.operation === '' ? httpError(new FlatView(outcome)) : undefined;
    void reportRequest(handler, { operation, table: tableOf(this.operation, request), shard, error, units, duration });
  }
}
