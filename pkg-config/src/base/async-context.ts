/** The part of `AsyncLocalStorage` that the package uses. */
export interface AsyncContext<State> {
  getStore(): State | undefined;
  run<Argument, Result>(state: State | undefined, work: (argument: Argument) => Result, argument: Argument): Result;
}

/** Undefined if the host has no `process`, or a polyfill without that module. */
export function newAsyncContext<State>(): AsyncContext<State> | undefined {
  try {
    return new (globalThis.process.getBuiltinModule!('node:async_hooks').AsyncLocalStorage)();
  } catch {
    return undefined;
  }
}
