// The front Worker and the objects are deployed separately, so either can have the previous release.

import { test } from 'node:test';
import { moveHandler } from '../support/front-worker.mjs';
import { ORDERS, PACKAGES } from './releases.mjs';

for (const [front, objects] of ORDERS) {
  test(`the objects of ${objects} keep their data behind a front Worker of ${front}`, { timeout: 300_000 }, (t) =>
    moveHandler(t, { front: PACKAGES[front], objects: PACKAGES[objects] }),
  );
}
