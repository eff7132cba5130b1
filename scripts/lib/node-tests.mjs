// Runs Node test files, one for each core. Each has a test runner of its own, so that its CPU time can be measured.

import { availableParallelism } from 'node:os';
import { measure } from './cpu-time.mjs';
import { runCaptured } from './run.mjs';
import { add, NONE, nodeCounts, nodeFailures, result, withoutNodeCounts } from './tally.mjs';

/** A file that does not exit fails after this time, and the other files still run. */
const FILE_TIMEOUT_MS = 900_000;
const FLAGS = ['--test', '--test-reporter=spec', `--test-timeout=${FILE_TIMEOUT_MS}`];

/** This file needs workerd to evict some objects and not others, which a busy machine upsets. */
const runsAlone = (file) => file === 'tests/runtimes/cloudflare.test.mjs';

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
  async run(files, env) {
    const counts = [];
    const drain = async (queue) => {
      while (queue.length > 0) counts.push(await this.#runFile(queue.shift(), env));
    };
    const shared = files.filter((file) => !runsAlone(file));
    await Promise.all(Array.from({ length: availableParallelism() }, () => drain(shared)));
    await drain(files.filter(runsAlone));
    return counts.reduce(add, NONE);
  }

  async #runFile(file, env) {
    const { value, ...time } = await measure(() => runCaptured(process.execPath, [...FLAGS, file], { env }));
    const { code, output } = value;
    this.#print(`\n${file}\n${withoutNodeCounts(output).trimEnd()}`);
    this.times.push({ file, ...time });
    this.failures.push(...nodeFailures(output));
    // A file whose only `describe()` is skipped counts no test.
    return code === 0 ? nodeCounts(output) : result(code, nodeCounts(output));
  }
}
