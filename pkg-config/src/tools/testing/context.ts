// The run that the calling code belongs to. It follows asynchronous calls, so work that outlives its run cannot reach another database.
import type { AsyncLocalStorage } from 'node:async_hooks';
import type { Snowglobe } from 'snowglobe';
import { hostModule } from './host.js';

/** A run, as its scenario's code sees it. */
export interface RunContext {
  readonly db: Snowglobe;
  readonly hasEnded: boolean;
}

let storage: AsyncLocalStorage<RunContext | undefined> | undefined;

/** Undefined outside of scenarios, and on hosts without `AsyncLocalStorage`. */
export const currentRun = (): RunContext | undefined => storage?.getStore();

/** Calls a function as part of a run. */
export function inRun<Result>(run: RunContext, call: () => Result): Result {
  const hooks = hostModule('node:async_hooks');
  storage ??= hooks && new hooks.AsyncLocalStorage();
  return storage === undefined ? call() : storage.run(run, call);
}

/** Calls a function whose timers must not count as the scenario's. */
export const outsideRun = <Result>(call: () => Result): Result =>
  storage === undefined ? call() : storage.run(undefined, call);

/** Node's `async_hooks`. Bun and Deno have only stubs of its hooks. */
function asyncHooks(): typeof import('node:async_hooks') | undefined {
  return 'Bun' in globalThis || 'Deno' in globalThis ? undefined : hostModule('node:async_hooks');
}

/** The promise, timer or other resource whose callback is running; undefined if the host has no hooks. */
export const currentResource = (): object | undefined => asyncHooks()?.executionAsyncResource();

/** Declared here, because the published declarations must compile without Node's. */
interface HookCallbacks {
  init(id: number, type: string, triggerId: number, resource: object): void;
  before?(id: number): void;
}

/** Enables an async hook, and returns the function that disables it; undefined if the host has no hooks. */
export function enableHook(callbacks: HookCallbacks): (() => void) | undefined {
  const hook = asyncHooks()?.createHook(callbacks).enable();
  return hook && (() => void hook.disable());
}
