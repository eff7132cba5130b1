// A pending request is rejected one microtask late, to capture its caller's stack. Requests that complete meanwhile wait as long, so that all
// settle in order.

let latest: Promise<void> | undefined;

/** Whether a request has completed, and its promise is not settled yet. */
export const isSettling = (): boolean => latest !== undefined;

/** Calls `settle` in a microtask, after the earlier ones. */
export function settleLater<Value>(settle: (value: Value) => void, value: Value): Promise<void> {
  const turn = Promise.resolve().then(() => {
    if (latest === turn) latest = undefined;
    settle(value);
  });
  latest = turn;
  return turn;
}
