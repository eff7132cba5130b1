// Lets an object wake in either of two copies of the package. Local workerd runs all objects of a class in one isolate.

import { DurableObject } from 'cloudflare:workers';
import { DurableObjectStorage, R2Storage, Snowglobe } from 'snowglobe';
import { SnowglobeObject } from 'snowglobe/cloudflare';
import * as other from './other-isolate.mjs';

/** `define` returns the class for a copy's exports. `isolateOf(ctx)` returns 0 for the Worker's own copy, or 1. */
export function inTwoIsolates(define, isolateOf) {
  const classes = [{ DurableObjectStorage, R2Storage, Snowglobe, SnowglobeObject }, other].map((api) => define(api));
  return new Proxy(class extends DurableObject {}, { construct: (_, [ctx, env]) => new classes[isolateOf(ctx)](ctx, env) });
}
