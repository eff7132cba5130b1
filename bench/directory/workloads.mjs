// The workloads and their targets.

import { BATCH_ITEMS, PAGE_ITEMS } from '../order-requests.mjs';

const LOAD = { request: 'load', items: BATCH_ITEMS, inFlight: 8, p99: 1.5 };
const OVERWRITE = { request: 'overwrite', inFlight: 32, target: 1.3 };

/**
 * In the order in which they run. `perTurn` requests take 50 to 200 ms. `target`, `p99` and `longest` limit the ratio to the better peer.
 * With `items`, a figure is per item instead of per request.
 */
export const TABLES = [
  {
    count: 200_000,
    isIndexed: false,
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
      overwrite: { title: 'Uniform overwrite', ...OVERWRITE, perTurn: 1_920, p99: 1.5 },
    },
  },
  {
    count: 60_000,
    isIndexed: true,
    workloads: {
      'gsi-load': { title: 'Load with two GSIs', ...LOAD, perTurn: 80, target: 0.75 },
      'gsi-query': { title: 'GSI query of 20', request: 'queryIndex', inFlight: 1, perTurn: 100, target: 1 },
      'gsi-overwrite': { title: 'Overwrite with two GSIs', ...OVERWRITE, perTurn: 480 },
    },
  },
];
