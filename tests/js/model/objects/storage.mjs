// What simulated Durable Objects store.

import { bytesOf } from '../deployment.mjs';

export const valuesOf = (objects) => objects.flatMap(({ disk }) => [...disk.values.values()]);

/** The objects share one limit, which leaves `freeBytes` to the largest. */
export function limitSpace(objects, freeBytes) {
  const sizes = objects.map((object) => bytesOf(valuesOf([object])));
  objects[0].limits.storageBytes = Math.max(...sizes) + freeBytes;
}
