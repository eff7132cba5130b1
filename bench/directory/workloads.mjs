// The workloads and their targets.

import { BATCH_ITEMS, PAGE_ITEMS } from '../order-requests.mjs';
import { CACHE_BYTES, orderSizes } from '../sizes.mjs';

const LOAD = { request: 'load', items: BATCH_ITEMS, inFlight: 8, writesEveryItem: true, p99: 1.5 };
/** A shorter run may or may not include the largest merge. */
const OVERWRITE = { request: 'overwrite', inFlight: 32, writesEveryItem: true, target: 1.3 };

/**
 * In the order in which they run. `perTurn` requests take 50 to 200 ms. `target`, `p99` and `longest` limit the ratio to a peer.
 * With `items`, a figure is per item instead of per request. A workload without a title only prepares the table.
 */
export const TABLES = [
  {
    sizes: (scale) => orderSizes(200_000, scale),
    isIndexed: false,
    reportsResources: true,
    workloads: {
      load: { title: 'Load', ...LOAD, perTurn: 160, target: 1.3, longest: 3 },
      get: { title: 'Uniform get', request: 'get', inFlight: 1, perTurn: 1_000, target: 1.1 },
      query: { title: 'Query of 20', request: 'query', inFlight: 1, perTurn: 100, target: 0.7 },
      scan: { title: 'Scan', request: 'scan', items: PAGE_ITEMS, inFlight: 1, perTurn: 5, target: 0.85 },
      c32: { title: 'YCSB C, 32 in flight', request: 'c', inFlight: 32, perTurn: 2_000, target: 1, warmUpTurns: 25 },
      c1: { title: 'YCSB C, 1 in flight', request: 'c', inFlight: 1, perTurn: 1_500, target: 1 },
      b32: { title: 'YCSB B, 32 in flight', request: 'b', inFlight: 32, perTurn: 1_500, target: 1 },
      b1: { title: 'YCSB B, 1 in flight', request: 'b', inFlight: 1, perTurn: 1_500, target: 1 },
      a32: { title: 'YCSB A, 32 in flight', request: 'a', inFlight: 32, perTurn: 1_000, target: 1, p99: 1.5 },
      a1: { title: 'YCSB A, 1 in flight', request: 'a', inFlight: 1, perTurn: 400, target: 1.1 },
      f32: { title: 'YCSB F, 32 in flight', request: 'f', inFlight: 32, perTurn: 800, target: 1 },
      f1: { title: 'YCSB F, 1 in flight', request: 'f', inFlight: 1, perTurn: 400, target: 1.1 },
      overwrite: { title: 'Overwrite', ...OVERWRITE, perTurn: 1_920, p99: 1.5 },
    },
  },
  {
    sizes: (scale) => orderSizes(60_000, scale),
    isIndexed: true,
    workloads: {
      'gsi-load': { title: 'Load with two GSIs', ...LOAD, perTurn: 80, target: 0.75 },
      'gsi-query': { title: 'GSI query of 20', request: 'queryIndex', inFlight: 1, perTurn: 100, target: 1 },
      'gsi-overwrite': { title: 'Overwrite with two GSIs', ...OVERWRITE, perTurn: 480 },
    },
  },
  {
    sizes: () => ({ count: 1_000, cacheBytes: CACHE_BYTES }),
    isIndexed: false,
    workloads: {
      'small-load': { ...LOAD, perTurn: 40 },
      small32: { title: '32 writers on 1,000 items', request: 'put', inFlight: 32, perTurn: 1_920, warmUpTurns: 6 },
    },
  },
];
