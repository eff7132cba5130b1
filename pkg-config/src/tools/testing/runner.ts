// The test runner around `loaded()`: how to be called before all tests of a file and before each, and when a test is over.
//
// A test is over when its last hook has run. Hooks that are called after a test come in another order in each runner, so each has its own way
// to find that out.
import { currentResource } from './context.js';
import { type NodeTest, useMockTimersOf } from './fake-timers.js';
import { hostModule } from './host.js';

/** Says whether a test is over. */
export type IsOver = () => boolean;

/** What is needed of a test runner. */
export interface Runner {
  beforeAll(run: () => Promise<void>): void;
  /** Runs something before each test. Where it is not known when a test is over, there is no `isOver`. */
  beforeEach(run: (isOver?: IsOver) => Promise<void>): void;
  /** Whether the hook of a test and the test itself have the same asynchronous context, so that tests can be told apart that run together. */
  readonly hasContexts: boolean;
}

type Hook = (run: (...args: never[]) => unknown) => void;

/** Calls back when a test is over. */
type Finisher = (run: () => void) => void;

/** The hooks that Jest has made usual. */
interface Hooks {
  beforeAll: Hook;
  beforeEach: Hook;
  onTestFinished?: Finisher;
}

/** Calls `start` with what tells whether the test is over that `finisher` knows. */
function until(finisher: Finisher | undefined, start: (isOver?: IsOver) => Promise<void>): Promise<void> {
  if (finisher === undefined) return start();
  let over = false;
  finisher(() => {
    over = true;
  });
  return start(() => over);
}

/** Where the entry of this package leaves Vitest's hooks: only an import can get them. */
export const vitestHooks: unique symbol = Symbol.for('snowglobe.vitest');

function vitest({ beforeAll, beforeEach }: Hooks): Runner {
  return {
    beforeAll: (run) => beforeAll(run),
    beforeEach: (run) => beforeEach(({ onTestFinished }: { onTestFinished?: Finisher }) => until(onTestFinished, run)),
    hasContexts: true,
  };
}

function bun(hooks: Hooks): Runner {
  const { onTestFinished } = hooks;
  return {
    beforeAll: (run) => hooks.beforeAll(run),
    beforeEach: (run) => hooks.beforeEach(() => until(onTestFinished, run)),
    hasContexts: false,
  };
}

function deno({ beforeAll, beforeEach, afterEach }: Hooks & { afterEach: Hook }): Runner {
  let over: () => void = () => undefined;
  // The first one of these is called last.
  afterEach(() => over());
  return {
    beforeAll: (run) => beforeAll(run),
    beforeEach: (run) =>
      beforeEach(() =>
        until((end) => {
          over = end;
        }, run),
      ),
    hasContexts: false,
  };
}

/** The test that Jest is running, from the state that it keeps among the globals. */
function jestTest(): { concurrent?: boolean } | null | undefined {
  const symbol = Object.getOwnPropertySymbols(globalThis).find(({ description }) => description === 'JEST_STATE_SYMBOL');
  return (globalThis as Record<symbol, { currentlyRunningTest?: object | null } | undefined>)[symbol!]?.currentlyRunningTest;
}

/** Jest, Mocha and others with such globals. */
function jest({ beforeAll, beforeEach }: Hooks): Runner {
  return {
    beforeAll: (run) => beforeAll(run),
    // Without an argument: Jest would wait for that to be called.
    beforeEach: (run) =>
      beforeEach(() => {
        const test = jestTest();
        return run(test ? () => jestTest() !== test : undefined);
      }),
    hasContexts: false,
  };
}

function node({ before, beforeEach }: typeof import('node:test')): Runner {
  return {
    beforeAll: (run) => before(run),
    beforeEach: (run) => beforeEach((test) => until((end) => (test as { after: Finisher }).after(end), run)),
    hasContexts: false,
  };
}

interface VitestTask {
  readonly type: string;
  readonly concurrent?: boolean;
  readonly result?: { readonly state: string; readonly retryCount?: number };
}

/** What the runners leave among the globals. */
interface Globals extends Partial<Hooks> {
  /** Mocha's name for `beforeAll`. */
  before?: Hook;
  __vitest_worker__?: { current?: VitestTask };
  [vitestHooks]?: Hooks;
  Bun?: { jest(path: string): Hooks };
  Deno?: { test?: Hooks & { afterEach: Hook } };
}

/** Tells when the caller's test is over, without any hook. Undefined outside of tests, and where concurrent tests make it ambiguous. */
export function runningTest(): IsOver | undefined {
  const task = (globalThis as Globals).__vitest_worker__?.current;
  if (task?.type === 'test' && task.concurrent !== true && task.result?.state === 'run') {
    const { retryCount } = task.result;
    return () => task.result?.state !== 'run' || task.result.retryCount !== retryCount;
  }
  const test = jestTest();
  if (test && test.concurrent !== true) return () => jestTest() !== test;
  // A test of node:test is an async resource, which is the current one until its function first awaits.
  const resource = currentResource() as (NodeTest & { signal?: AbortSignal; finished?: boolean }) | undefined;
  if (resource?.constructor?.name !== 'Test') return undefined;
  useMockTimersOf(resource);
  return () => resource.signal?.aborted === true || resource.finished === true;
}

/** The test runner that runs this file. @throws Error if there is none */
export function findRunner(): Runner {
  const {
    before,
    beforeAll = before,
    beforeEach,
    Bun,
    Deno,
    [vitestHooks]: imported,
    __vitest_worker__: vitestWorker,
  } = globalThis as Globals;
  const globals = beforeAll && beforeEach && { beforeAll, beforeEach };
  if (vitestWorker !== undefined) {
    const hooks = imported ?? globals;
    if (hooks !== undefined) return vitest(hooks);
    throw new Error('loaded() cannot import vitest: set `globals: true` in its configuration');
  }
  if (Bun !== undefined) return bun(Bun.jest((import.meta as { path?: string }).path ?? ''));
  if (Deno?.test?.beforeEach !== undefined) return deno(Deno.test);
  if (globals) return jest(globals);
  const own = hostModule('node:test');
  if (own !== undefined) return node(own);
  throw new Error('loaded() requires a test runner, and none was found');
}
