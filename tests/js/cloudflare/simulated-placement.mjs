// Lets simulated objects wake in different isolates. They share one copy of the package, whose registry then hides the engines of the others.

import './simulated-isolate.mjs';
import { load } from '../support/compiled.mjs';

const { registry } = await load('hosts/durable-object/registry.js');
const { GuardedStorage } = await load('hosts/durable-object/guarded-storage.js');

export const placement = {
  /** Returns the name of the isolate in which a load runs. */
  choose: () => 'A',
  /** Called when a load continues with a kept engine. */
  onContinued: () => {},
};

const homes = new WeakMap();
const { grant, predecessorsOf } = registry;
registry.grant = (terms) => {
  const lease = grant.call(registry, terms);
  homes.set(lease, placement.choose());
  return lease;
};
registry.predecessorsOf = (lease) =>
  predecessorsOf.call(registry, lease).filter((other) => homes.get(other) === homes.get(lease));

const { continueWith } = GuardedStorage.prototype;
GuardedStorage.prototype.continueWith = function (continued) {
  placement.onContinued();
  return continueWith.call(this, continued);
};
