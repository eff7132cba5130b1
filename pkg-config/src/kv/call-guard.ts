// Rejects a store's calls inside the function of its transaction or update, which would repeat them at every attempt.
import { type AsyncContext, newAsyncContext } from '../base/async-context.js';
import { KV_CONTEXT, kvContext } from '../base/kv-context.js';
import { requestProbe } from '../base/request-scopes.js';
import { hasMethod } from './connection.js';

/** Equal for the stores on one table of one database. */
export type Address = readonly unknown[];

type Method = 'transaction' | 'update';

/** One run of a function. */
interface Frame {
  readonly method: Method;
  readonly addressOf: () => Address;
  /** The function of another store that has started it. */
  outer: Frame | undefined;
  /** Work that outlives the function keeps its frame. */
  isRunning: boolean;
}

/** While it is 0, a call skips the lookup of its context, which would cost a read a tenth more. */
let runningFrames = 0;

/** Without `AsyncLocalStorage`, a frame lasts until the first `await`. */
function synchronousContext(): AsyncContext<Frame> {
  let current: { frame: Frame; isOwn(): boolean } | undefined;
  return {
    // workerd skips `finally` when it terminates a request.
    getStore: () => (current?.isOwn() ? current.frame : undefined),
    run(frame, work, argument) {
      const outer = current?.isOwn() ? current : undefined;
      current = frame && { frame, isOwn: requestProbe() };
      try {
        return work(argument);
      } finally {
        current = outer;
      }
    },
  };
}

function context(): AsyncContext<Frame> {
  if (!kvContext())
    Object.defineProperty(globalThis, KV_CONTEXT, { value: newAsyncContext() ?? synchronousContext(), configurable: true });
  return kvContext<Frame>()!;
}

function running(frame: Frame | undefined): Frame | undefined {
  return frame && !frame.isRunning ? running(frame.outer) : frame;
}

export const nestedCallError = (call: string, method: Method) =>
  new TypeError(
    method === 'transaction'
      ? `Cannot call kv.${call}() inside a transaction's function, because it would not be part of the transaction. Use tx, or move the call outside`
      : `Cannot write with kv.${call}() inside update()'s function, which can run several times. Use tx in a transaction, or move the call outside`,
  );

export type CallGuard = ReturnType<typeof callGuard>;

/** @param addressOf called only to compare two stores */
export function callGuard(addressOf: () => Address) {
  function isSameStore(frame: Frame): boolean {
    if (frame.addressOf === addressOf) return true;
    const [own, other] = [addressOf(), frame.addressOf()];
    return own.length === other.length && own.every((part, at) => part === other[at]);
  }

  /** The method of this store whose function is the caller. A transaction forbids more, so it takes precedence. */
  function enclosing(): Method | undefined {
    let method: Method | undefined;
    for (let frame = running(kvContext<Frame>()?.getStore()); frame; frame = running(frame.outer))
      if (method !== 'transaction' && isSameStore(frame)) method = frame.method;
    return method;
  }

  return {
    /** Returns whether the caller is the function of an update, which may only read. @throws TypeError */
    check(call: string, access: 'read' | 'write'): boolean {
      const method = runningFrames > 0 ? enclosing() : undefined;
      if (method && (method === 'transaction' || access === 'write')) throw nestedCallError(call, method);
      return method !== undefined;
    },

    /** Calls the application's function. The frame ends when it returns, or when its promise settles. */
    run<Argument, Result>(method: Method, fn: (argument: Argument) => Result, argument: Argument) {
      const frames = context();
      const frame: Frame = { method, addressOf, outer: running(frames.getStore()), isRunning: true };
      runningFrames++;
      const end = () => {
        runningFrames--;
        frame.isRunning = false;
        frame.outer = running(frame.outer);
      };
      let promise: Promise<Awaited<Result>> | undefined;
      try {
        const result = frames.run(frame, fn, argument);
        if (!hasMethod(result, 'then')) return result;
        // A thenable may start its work in `then()`.
        promise =
          result instanceof Promise ? Promise.resolve(result) : frames.run(frame, async (lazy) => lazy as never, result);
        promise.then(end, end);
        return promise;
      } finally {
        if (!promise) end();
      }
    },
  };
}
