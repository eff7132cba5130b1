// Runs Deno processes as isolates, under the limits of Supabase's edge runtime. One gets the requests, while earlier ones finish their slow requests.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { inRoot } from '../../scripts/lib/paths.mjs';
import { MB } from './function/data.mjs';

export const DENO = inRoot('tests', 'runtimes', 'node_modules', 'deno-2.1', 'deno');
const SOFT = { cpuMs: 1_000, memory: 128 * MB };
const HARD = { cpuMs: 2_000, memory: 256 * MB };
const REQUEST_TIMEOUT_MS = 150_000;
const POLL_MS = 10;
const IDLE_POLL_MS = 50;
/** Longer than the pause between two steps of maintenance. */
const IDLE_MS = 1_250;
/** Supabase's runtime has no code cache. */
const DENO_FLAGS = ['--no-code-cache', '--allow-net=127.0.0.1', '--allow-env', '--allow-read=.'];

class Isolate {
  cpuMs = 0;
  memory = 0;
  rss = 0;
  /** Why it has ended. */
  ending;
  #child;
  #poller;
  #startMs = 0;
  #onMessage;
  /** Set during the calls of a request. */
  #deadline;
  /** The calls of one request run at a time, so that its CPU time is its own. */
  #calls = Promise.resolve();
  /** The slow requests that are waiting. */
  #waiting = 0;
  #isReleased = false;
  /** Undefined while it sends statements. */
  #idleSince;

  async start(project, settings) {
    this.#child = spawn(DENO, ['run', ...DENO_FLAGS, 'isolate.mjs'], {
      cwd: project,
      env: { DENO_DIR: join(project, 'cache'), DENO_NO_UPDATE_CHECK: '1', SETTINGS: JSON.stringify(settings) },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.closed = once(this.#child, 'close');
    this.#child.on('exit', (code, signal) => this.#end(`exit with ${code ?? signal}`));
    this.#child.stdin.on('error', (error) => this.#end(error.message));
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      const message = JSON.parse(line);
      if (message.memory) this.memory = message.memory;
      else if ('isActive' in message) this.#idleSince = message.isActive ? undefined : performance.now();
      else this.#onMessage(message);
    });
    await this.#nextMessage();
    if (this.ending) throw new Error(`Deno did not start: ${this.ending}`);
    this.#startMs = this.#threadMs();
    this.#poller = setInterval(() => this.applyLimits(), POLL_MS);
  }

  #nextMessage() {
    return new Promise((resolve) => {
      this.#onMessage = resolve;
    });
  }

  #read(file) {
    return readFileSync(`/proc/${this.#child.pid}/${file}`, 'latin1');
  }

  /** Unlike `stat`, this file has only the main thread's time. */
  #threadMs() {
    return Number.parseInt(this.#read('schedstat'), 10) / 1e6;
  }

  /** Whether it gets no further request. */
  get isRetired() {
    return this.ending !== undefined || this.cpuMs >= SOFT.cpuMs || this.memory >= SOFT.memory;
  }

  get isIdle() {
    return performance.now() - this.#idleSince >= IDLE_MS;
  }

  applyLimits() {
    if (this.ending) return;
    this.cpuMs = this.#threadMs() - this.#startMs;
    const isInFlight = this.#deadline !== undefined || this.#waiting > 0;
    const limits = isInFlight ? HARD : SOFT;
    if (this.cpuMs >= limits.cpuMs) this.stop('CPU time');
    else if (this.memory >= limits.memory) this.stop('memory');
    else if (performance.now() > this.#deadline) this.stop('timeout');
    else if (this.#isReleased && !isInFlight) this.stop('idle');
  }

  /** Resolves after the request's calls. With `waitMs`, it stays in flight until `waited` resolves with the outcome of its `last` calls. */
  request(request, waitMs, last) {
    this.#calls = this.#calls.then(() => this.#call(request, waitMs, last));
    return this.#calls;
  }

  async #call(request, waitMs, last) {
    if (this.ending) return { killedBy: this.ending, cpuMs: 0 };
    const before = this.cpuMs;
    this.#deadline = performance.now() + REQUEST_TIMEOUT_MS;
    this.#child.stdin.write(`${JSON.stringify(request)}\n`);
    const response = await this.#nextMessage();
    // The hard limit may have passed since the last poll.
    this.applyLimits();
    const killedBy = this.ending;
    const waited = waitMs > 0 && !killedBy && !response.error ? this.#wait(waitMs, last) : undefined;
    this.#deadline = undefined;
    this.applyLimits();
    return { ...response, killedBy, waited, cpuMs: this.cpuMs - before };
  }

  async #wait(ms, last) {
    this.#waiting += 1;
    await Promise.race([sleep(ms, undefined, { ref: false }), this.closed]);
    this.applyLimits();
    const outcome = last ? await this.request(last, 0) : { killedBy: this.ending, cpuMs: 0 };
    this.#waiting -= 1;
    return outcome;
  }

  /** Ends it as soon as no request is in flight. */
  release() {
    this.#isReleased = true;
    this.applyLimits();
  }

  stop(reason) {
    if (this.ending) return;
    this.rss = Number(/VmHWM:\s*(\d+)/.exec(this.#read('status'))?.[1] ?? 0) * 1024;
    this.#end(reason);
  }

  #end(reason) {
    this.ending ??= reason;
    clearInterval(this.#poller);
    this.#child.kill('SIGKILL');
    this.#onMessage({});
  }
}

export class Supervisor {
  /** They are complete after {@link settle}. `slowMs` is the highest CPU time of an isolate at the end of a slow request. */
  totals = {
    isolates: 0,
    requests: 0,
    slow: 0,
    killed: 0,
    killedSlow: 0,
    failed: 0,
    requestMs: 0,
    slowMs: 0,
    memory: 0,
    rss: 0,
  };
  /** The number of responses that had each problem of `status()`. */
  problems = new Map();
  #isolate;
  /** The ends of the slow requests, and of the isolates that have been dropped. */
  #endings = [];
  #project;
  #settings;
  #waitMs;

  constructor(project, settings, waitMs) {
    this.#project = project;
    this.#settings = { ...settings, shiftMs: 0 };
    this.#waitMs = waitMs;
  }

  log(line) {
    console.log(`  ${this.#settings.dataSet}: ${line}`);
  }

  now() {
    return Date.now() + this.#settings.shiftMs;
  }

  /** Sets the date of later isolates. */
  advanceTo(dateMs) {
    this.#settings.shiftMs += Math.max(0, Math.round(dateMs - this.now()));
  }

  /** Resolves after the request's calls. If it `isSlow`, it then waits beside the later requests, and makes its `last` calls. */
  async request({ isSlow = false, last, ...request }) {
    const { totals, problems } = this;
    this.#isolate?.applyLimits();
    if (this.#isolate?.isRetired) this.drop();
    if (this.#isolate === undefined) {
      this.#isolate = new Isolate();
      totals.isolates += 1;
      await this.#isolate.start(this.#project, this.#settings);
    }
    const isolate = this.#isolate;
    const { waited, ...response } = await isolate.request(request, isSlow ? this.#waitMs : 0, last);
    totals.requests += 1;
    totals.slow += Number(isSlow);
    const name = `${isSlow ? 'slow ' : ''}request ${totals.requests} (${request.call})`;
    const end = ({ killedBy, error, cpuMs }) => {
      totals.requestMs = Math.max(totals.requestMs, response.cpuMs + (waited ? cpuMs : 0));
      if (isSlow) totals.slowMs = Math.max(totals.slowMs, isolate.cpuMs);
      if (killedBy) this.log(`${name} killed${waited ? ' after its first calls' : ''}: ${killedBy}`);
      else if (error) this.log(`${name} failed: ${error}`);
      if (killedBy || error) totals[killedBy ? 'killed' : 'failed'] += 1;
      if (killedBy && isSlow) totals.killedSlow += 1;
    };
    if (waited) this.#endings.push(waited.then(end));
    else end(response);
    for (const { code, message } of response.problems ?? []) {
      if (!problems.has(code)) this.log(`status(): ${code}: ${message}`);
      problems.set(code, (problems.get(code) ?? 0) + 1);
    }
    return { ...response, waited, isOk: !response.killedBy && !response.error };
  }

  /** Lets the isolate work in the background until it reaches a limit or is idle, drops it, and returns its state. */
  async drain() {
    const isolate = this.#isolate;
    while (!isolate.ending && !isolate.isIdle) await Promise.race([sleep(IDLE_POLL_MS), isolate.closed]);
    this.drop();
    return isolate.ending ? `dropped (${isolate.ending})` : 'waiting';
  }

  /** The next request gets a new isolate. The current one ends with its slow requests. */
  drop() {
    const isolate = this.#isolate;
    if (isolate === undefined) return;
    this.#isolate = undefined;
    isolate.release();
    const notePeaks = () => {
      for (const peak of ['memory', 'rss']) this.totals[peak] = Math.max(this.totals[peak], isolate[peak]);
    };
    this.#endings.push(isolate.closed.then(notePeaks));
  }

  /** Waits until all isolates have ended. */
  async settle() {
    this.drop();
    await Promise.all(this.#endings.splice(0));
  }
}
