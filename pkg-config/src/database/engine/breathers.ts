// How long work yields on a host, by whether a request may depend on it.
import { breather } from '../../base/breather.js';
import type { Pauses } from '../options/host.js';

/** For the reads of requests, openings, merges and backfills. */
export const requestBreather = (pauses: Pauses | undefined) => breather(pauses && (() => undefined));

/** For work that only its caller waits for, such as a verification or an export. */
export const jobBreather = (pauses: Pauses | undefined) =>
  pauses ? async (bytes: number) => pauses.yieldJob(bytes) : breather();
