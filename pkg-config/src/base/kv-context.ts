// The asynchronous context in which a key-value store runs the function of a transaction or an update. It rejects its own calls there.
import type { AsyncContext } from './async-context.js';

/** The store and the database are separate bundles, so the context is a global. The first such function creates it. */
export const KV_CONTEXT = Symbol.for('snowglobe.kv.context');

export const kvContext = <State>() => (globalThis as { [KV_CONTEXT]?: AsyncContext<State> })[KV_CONTEXT];

/** Calls a handler of the application. A request inside such a function can trigger it, but its calls are not that function's. */
export function outsideKvContext<Argument, Result>(handler: (argument: Argument) => Result, argument: Argument): Result {
  const context = kvContext();
  return context?.getStore() ? context.run(undefined, handler, argument) : handler(argument);
}
