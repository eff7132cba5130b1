/** Sets a non-enumerable `cause`, as the `Error` constructor does. It is not in errors.ts, whose exports are all public. */
export const withCause = <Failure extends Error>(failure: Failure, cause: unknown): Failure =>
  Object.defineProperty(failure, 'cause', { value: cause, configurable: true, writable: true });
