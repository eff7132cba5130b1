// The base of the deployments on the clock of the model's host. calendar.mjs describes the interface.

import { host } from '../../model/host.mjs';
import { Costs } from './costs.mjs';
import { TEMPLATE } from './tables.mjs';

/** A host freezes an instance so long after its response. */
export const FREEZE_MS = 500;
/** An open database sweeps every five seconds. */
export const IDLE_MS = 12_000;

export class SimulatedDeployment {
  needs = 'a visit';
  costs = new Costs();

  constructor(observer, Snowglobe) {
    this.observer = observer;
    this.Snowglobe = Snowglobe;
  }

  get now() {
    return host.now;
  }

  passTime(until) {
    host.freeze(until - host.now);
  }

  idle() {
    return host.sleep(IDLE_MS);
  }

  /** Subscribes the observer to all streams, and returns the subscriptions. */
  subscribe(db) {
    const { onStream, onGap } = this.observer;
    const options = { name: 'observer', exclusive: false, startingPosition: 'TRIM_HORIZON', onGap };
    return TEMPLATE.map(({ TableName }) => db.streams.subscribe(TableName, onStream, options));
  }
}

export const drainAll = (subscriptions) => Promise.all(subscriptions.map((subscription) => subscription.drained()));
