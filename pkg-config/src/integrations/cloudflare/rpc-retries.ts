// The backoff of idempotent calls to an object. It stands in for the runtime's retries, which are off (stub-options.ts).

/** For each retry: the upper bound of its random wait, and what is added if the object may be restarting. That outlasts two seconds. */
const RETRIES = [
  { jitterMs: 50, restartMs: 0 },
  { jitterMs: 200, restartMs: 500 },
  { jitterMs: 800, restartMs: 1_500 },
];

/** Whether the runtime would have retried the RPC. A call between shards has the runtime's error as its cause. */
export const isRetryable = (error: unknown): boolean =>
  [error, Object(error).cause].some((one) => Object(one).retryable === true && Object(one).overloaded !== true);

/** The wait before a retry that follows `retries` earlier ones, or undefined if none is left. */
export function retryWaitMs(retries: number, mayBeRestarting: boolean, random = Math.random): number | undefined {
  const retry = RETRIES[retries];
  return retry && random() * retry.jitterMs + (mayBeRestarting ? retry.restartMs : 0);
}
