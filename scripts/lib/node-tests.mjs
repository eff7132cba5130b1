// Runs Node test files, one for each core. Each has a test runner of its own, so that its CPU time can be measured.

import { availableParallelism } from 'node:os';
import { measure } from './cpu-time.mjs';
import { inRoot } from './paths.mjs';
import { runCaptured, runInBackground } from './run.mjs';
import { add, NONE, nodeCounts, nodeFailures, result, withoutNodeCounts } from './tally.mjs';

/** A file that does not exit fails after this time, and the other files still run. */
const FILE_TIMEOUT_MS = 900_000;
const PRELOAD = `--require=${inRoot('scripts', 'lib', 'test-context.cjs')}`;
/** Most files end before optimised WebAssembly pays for its compilation. Optimising only hotter functions saves a tenth of their CPU time. */
const FLAGS = ['--wasm-tiering-budget=30000000', PRELOAD, '--test', '--test-reporter=spec'];

export class NodeTests {
  /** The beginning of each failure. */
  failures = [];
  /** `{ file, elapsedMs, cpuMs }` for each file that has run. */
  times = [];
  #print;

  constructor(print = console.log) {
    this.#print = print;
  }

  /** Returns the sum of the files' counts. */
  run(files, env) {
    return this.#runAll(files, (file) =>
      runCaptured(process.execPath, [...FLAGS, `--test-timeout=${FILE_TIMEOUT_MS}`, file], { env }),
    );
  }

  /** The same at the lowest priority, where a file may take any time. It fails if `signal` aborts. */
  runInBackground(files, env, signal) {
    return this.#runAll(files, (file) => runInBackground(process.execPath, [...FLAGS, file], { env, signal }));
  }

  async #runAll(files, execute) {
    const [queue, counts] = [[...files], []];
    const drain = async () => {
      while (queue.length > 0) counts.push(await this.#runFile(queue.shift(), execute));
    };
    await Promise.all(Array.from({ length: availableParallelism() }, drain));
    return counts.reduce(add, NONE);
  }

  async #runFile(file, execute) {
    const { value, ...time } = await measure(() => execute(file));
    const { code, output } = value;
    this.#print(`\n${file}\n${withoutNodeCounts(output).trimEnd()}`);
    this.times.push({ file, ...time });
    this.failures.push(...nodeFailures(output));
    // A file whose only `describe()` is skipped counts no test.
    return code === 0 ? nodeCounts(output) : result(code, nodeCounts(output));
  }
}
