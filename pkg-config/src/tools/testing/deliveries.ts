// The faults of stream handlers. AWS Lambda invokes a function at least once for each record, and in order only for each item.
import type { KinesisHandler, Snowglobe, StreamHandler, StreamSubscription } from 'snowglobe';
import { reorderRecords } from '../../database/engine/test-hook.js';
import { takeStack } from './places.js';
import { faultOf, type ShakeEvent, type ShakeFault } from './plan.js';
import { Reordering } from './reordering.js';

/** Applies a plan to the subscriptions of a run. A batch is identified by the last request before it. */
export class Deliveries {
  /** For each batch, the stack that subscribed its handler. */
  readonly batches = new Map<number, Error>();
  readonly reorderings: Reordering[] = [];

  constructor(
    private readonly plan: readonly ShakeEvent[],
    private readonly requests: () => number,
  ) {}

  /** Takes over the later subscriptions of a database. */
  attach({ streams }: Snowglobe): void {
    const { subscribe, kinesis } = streams;
    streams.subscribe = (table, handler, options) =>
      this.#start(handler, (own) => subscribe.call(streams, table, own as StreamHandler, options));
    streams.kinesis = (stream, handler, options) =>
      this.#start(handler, (own) => kinesis.call(streams, stream, own as KinesisHandler, options));
  }

  #start<Batch>(
    handler: (batch: Batch) => unknown,
    start: (handler: (batch: Batch) => unknown) => StreamSubscription,
  ): StreamSubscription {
    if (typeof handler !== 'function') return start(handler);
    const stack = takeStack();
    const twice = async (batch: Batch): Promise<unknown> => {
      const request = this.requests();
      this.batches.set(request, stack);
      const response = await handler(batch);
      return this.#isDue('redelivered', request) ? await handler(batch) : response;
    };
    const reordering = new Reordering(this.requests, (request) => {
      const isDue = this.#isDue('reordered', request);
      if (isDue) this.batches.set(request, stack);
      return isDue;
    });
    this.reorderings.push(reordering);
    const subscription = start(Object.defineProperty(twice, 'name', { value: handler.name }));
    return Object.assign(subscription, { [reorderRecords]: reordering.hook });
  }

  #isDue(fault: ShakeFault, request: number): boolean {
    return this.plan.some((event) => event.request === request && faultOf(event) === fault);
  }
}
