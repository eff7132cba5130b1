// Calls nest 16 deep, and Cloudflare charges an object's outgoing call to its newest incoming request. So objects that call each other gain
// depth without recursion. A call beyond the limit is not sent, and an alarm starts a new chain.

/** The error has no code. */
export const isTooDeep = (error: unknown): boolean =>
  error instanceof Error && [error, error.cause].some((one) => /Subrequest depth limit exceeded/i.test(Object(one).message));

/** Repeats `call` from the alarm for as long as it exceeds the depth limit and `mayRetry` returns true. */
export async function withinDepth<Result>(
  alarm: { nextRun(): Promise<unknown> },
  call: () => Result | Promise<Result>,
  mayRetry: (retries: number) => boolean,
): Promise<Result> {
  for (let retries = 0; ; retries += 1) {
    try {
      return await call();
    } catch (error) {
      if (!isTooDeep(error)) throw error;
      await alarm.nextRun();
      if (!mayRetry(retries)) throw error;
    }
  }
}
