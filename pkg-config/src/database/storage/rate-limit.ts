// R2 accepts one write per second to a key. A write that is waiting for that is not hung, however short the deadline is.

/** Covers the retries of the adapter. */
export const RATE_LIMITED_MS = 10_000;

/** Counts the responses of any store that have reported that limit. */
export const rateLimit = { responses: 0 };
