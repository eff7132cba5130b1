// One run of an example, in its own worker.

import { withBase } from 'vitepress';
import { reactive } from 'vue';
import { LOAD_FAILURE, type Printed, type RunEvent, type RunRequest } from '../../runtime/messages.js';

export interface Run {
  status: 'Running…' | 'Finished' | 'Failed' | 'Stopped';
  output: Printed[];
  /** The worker outlives the program's last statement, because a browser cannot tell whether callbacks are pending. */
  isAlive: boolean;
  stop(): void;
}

let current: Run | undefined;

/** Ends the previous run, so that a page has at most one engine in memory. */
export function startRun(request: RunRequest): Run {
  current?.stop();
  const worker = new Worker(withBase('/runtime/js/worker.js'), { type: 'module' });
  const run = reactive<Run>({ status: 'Running…', output: [], isAlive: true, stop });

  function stop(): void {
    worker.onmessage = null;
    worker.terminate();
    run.isAlive = false;
    if (run.status === 'Running…') run.status = 'Stopped';
  }

  function fail(text: string): void {
    run.status = 'Failed';
    run.output.push({ type: 'failed', text });
    stop();
  }

  worker.onmessage = ({ data }: MessageEvent<RunEvent>) => {
    if (data.type === 'finished') run.status = 'Finished';
    else if (data.type === 'failed') fail(data.text);
    else run.output.push(data);
  };
  worker.onerror = () => fail(LOAD_FAILURE);
  worker.postMessage(request);
  current = run;
  return run;
}
