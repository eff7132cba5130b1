// Progress output: one line for each step with its duration, and a hint after a failure.

const live = process.stderr.isTTY === true;
const QUIET_REPORT_MS = 15_000;

export function say(text) {
  process.stderr.write(`${text}\n`);
}

/** A failed step. `hint` says how to fix it. */
export class StepFailed extends Error {
  constructor(message, hint) {
    super(message);
    this.name = 'StepFailed';
    this.hint = hint;
  }
}

export function report({ message, hint }) {
  say(`\n${message}${hint ? `\nHint: ${hint}` : ''}`);
}

export function seconds(milliseconds) {
  const whole = Math.round(milliseconds / 1000);
  if (milliseconds < 9_950) return `${(milliseconds / 1000).toFixed(1)} s`;
  return whole < 60 ? `${whole} s` : `${Math.floor(whole / 60)} min ${String(whole % 60).padStart(2, '0')} s`;
}

/** Running steps, in the order in which they started. Concurrent steps share the progress line. */
const running = new Set();

function draw() {
  const parts = [...running].map(({ title, started, detail }) =>
    `${title} (${seconds(Date.now() - started)}) ${detail}`.trim(),
  );
  const line = parts.length ? `… ${parts.join('  ·  ')}` : '';
  process.stderr.write(`\r\x1b[2K${line.slice(0, (process.stderr.columns || 80) - 1)}`);
}

/** Runs `work` under a title. `work` receives a function for reporting progress. */
export async function step(title, work) {
  const own = { title, started: Date.now(), detail: '' };
  running.add(own);
  let reported = own.started;
  const tick = () => {
    if (live) {
      draw();
    } else if (Date.now() - reported >= QUIET_REPORT_MS) {
      reported = Date.now();
      const name = running.size > 1 ? `${title}: ` : '';
      say(`  … ${name}${seconds(Date.now() - own.started)} ${own.detail}`.trimEnd());
    }
  };
  if (live) draw();
  else say(`… ${title}`);
  const timer = setInterval(tick, live ? 200 : 1000);
  const finish = (mark) => {
    clearInterval(timer);
    running.delete(own);
    say(`${live ? '\r\x1b[2K' : ''}${mark} ${title} (${seconds(Date.now() - own.started)})`);
    if (live && running.size) draw();
  };
  try {
    const result = await work((text) => {
      own.detail = text;
    });
    finish('✓');
    return result;
  } catch (error) {
    finish('✗');
    throw error;
  }
}

/** Runs a script's body; a failure is reported once, with its hint, and sets the exit code. */
export async function main(body) {
  try {
    process.exitCode = (await body()) ?? process.exitCode ?? 0;
  } catch (error) {
    if (error instanceof StepFailed) {
      report(error);
    } else if (error?.code?.startsWith?.('ERR_PARSE_ARGS')) {
      say(`\n${error.message}`);
      say('Hint: CONTRIBUTING.md lists the commands and their options.');
    } else {
      say(`\n${error instanceof Error ? error.stack : error}`);
    }
    process.exitCode = 1;
  }
}
