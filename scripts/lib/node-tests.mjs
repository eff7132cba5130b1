// Runs Node test files. Each runs as a script: `node --test` would start a second process for it.

import { scaled } from '../../tests/support/scale.mjs';
import { groupOf } from './budgets.mjs';
import { Cores } from './cores.mjs';
import { inGroup, measure } from './cpu-time.mjs';
import { inRoot } from './paths.mjs';
import { runCaptured, runInBackground } from './run.mjs';
import { add, hasNodeCounts, NONE, nodeCounts, nodeFailures, result, staleSeeds, withoutNodeCounts } from './tally.mjs';
import { seconds } from './terminal.mjs';

/** A file that does not exit fails after this time, and the other files still run. */
const FILE_TIMEOUT_MS = scaled(900_000, 2_700_000);
/** The characters that are repeated of a file that has crashed. */
const OUTPUT_SHOWN = 1_500;
const PRELOAD = `--require=${inRoot('scripts', 'lib', 'v8-tuning.cjs')}`;
const FLAGS = [PRELOAD, '--test-reporter=spec'];
/** Loading the SDK takes most of the time of its files, so they share a process. */
const SHARED_FOLDER = 'tests/js/sdk/';

/** The processes that run the files, in their order. Each has the `file` that reports name, and Node's arguments. */
export function processesOf(files) {
  const shared = files.filter((file) => file.startsWith(SHARED_FOLDER));
  return files.flatMap((file) => {
    if (shared.length < 2 || !shared.includes(file)) return { file, args: [...FLAGS, file] };
    const args = [...FLAGS, inRoot('scripts', 'lib', 'one-process.mjs'), ...shared];
    return file === shared[0] ? { file: SHARED_FOLDER, args } : [];
  });
}

export class NodeTests {
  /** The beginning of each failure. */
  failures = [];
  /** `{ file, elapsedMs, cpuMs }` for each file that has run. */
  times = [];
  staleSeeds = [];
  #print;
  #cores = new Cores();
  #onLastStart = () => {};

  constructor(print = console.log) {
    this.#print = print;
  }

  /** Returns the sum of the files' counts. */
  run(files, env) {
    return this.#runAll(this.#cores, files, (args, isLast) => {
      if (isLast) this.#onLastStart();
      return runCaptured(process.execPath, args, { env, signal: AbortSignal.timeout(FILE_TIMEOUT_MS) });
    });
  }

  /** The same at the lowest priority, where a file may take any time. It fails if `signal` aborts. */
  runInBackground(files, env, signal) {
    return this.#runAll(new Cores(), files, (args) => runInBackground(process.execPath, args, { env, signal }));
  }

  /** Resolves the next time that `run()` starts its last file. */
  whenLastStarts() {
    return new Promise((resolve) => {
      this.#onLastStart = resolve;
    });
  }

  async #runAll(cores, files, execute) {
    const run = ({ file, args }, at, all) => cores.run(() => this.#runFile(file, () => execute(args, at === all.length - 1)));
    const counts = await Promise.all(processesOf(files).map(run));
    return counts.reduce(add, NONE);
  }

  async #runFile(file, execute) {
    const { value, ...time } = await measure(() => inGroup(groupOf(file), execute));
    const { code, output } = value;
    const cpu = time.cpuMs === undefined ? '' : `, ${seconds(time.cpuMs)} CPU`;
    this.#print(`\n${file} (${seconds(time.elapsedMs)}${cpu})\n${withoutNodeCounts(output).trimEnd()}`);
    this.times.push({ file, ...time });
    this.staleSeeds.push(...staleSeeds(output));
    const failures = nodeFailures(output);
    this.failures.push(...failures);
    const counts = nodeCounts(output);
    // Node lists a failure of a file's own `after()` hook, but neither counts it nor exits with an error.
    if (code === 0 && hasNodeCounts(output)) return { ...counts, failed: Math.max(counts.failed, failures.length) };
    if (failures.length === 0) this.failures.push(`${file} exited with code ${code}:\n${output.slice(-OUTPUT_SHOWN)}`);
    return result(code, counts);
  }
}
