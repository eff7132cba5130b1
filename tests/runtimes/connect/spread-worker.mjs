// Runs the tests of spread.test.mjs inside workerd, and serves its databases over HTTP.

import { env } from 'cloudflare:workers';
import { R2Storage } from 'snowglobe';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { runTests } from './node-test.mjs';
import { observed, presplit, untilIdle } from './shards.mjs';
import { definePages, defineRandomRequests } from './spread-differential.mjs';
import { defineTransfers } from './spread-transfers.mjs';

export class Single extends SnowglobeObject {}

export class Spread extends observed(SnowglobeObject) {
  static spread = { binding: 'SPREAD', splitBytes: 16_384 };
}

export class Guarded extends observed(SnowglobeObject) {
  static spread = { binding: 'GUARDED', splitBytes: 16_384 };

  options() {
    return { credentials: { admin: 'secret' } };
  }
}

export class Archived extends observed(SnowglobeObject) {
  static spread = { binding: 'ARCHIVED', splitBytes: 16_384 };

  options() {
    return { archive: { storage: new R2Storage(env.ARCHIVE) }, buckets: { exports: new R2Storage(env.EXPORTS) } };
  }
}

/** Each defines its tests. */
const GROUPS = {
  backups: () => import('./spread-backups.mjs'),
  pages: definePages,
  requests: defineRandomRequests,
  routing: () => import('./spread-routing.mjs'),
  transfers: defineTransfers,
};

const routes = {
  tests: (group, seed) =>
    runTests(
      () => GROUPS[group](Number(seed)),
      () => false,
    ),
  split: (name) => presplit(env.GUARDED, name, 8),
  idle: (name) => untilIdle(env.GUARDED, name),
};

export default {
  async fetch(request) {
    const [, route, argument, seed] = new URL(request.url).pathname.split('/');
    if (route === 'database') return connect(env.GUARDED, argument).fetch(request);
    if (route === 'single') return connect(env.SINGLE, argument, { trustFetch: true }).fetch(request);
    return Response.json((await routes[route](argument, seed)) ?? null);
  },
};
