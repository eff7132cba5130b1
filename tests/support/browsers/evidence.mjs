// What a failed browser test reports about its tabs.

/** A tab keeps only its latest lines of console output and errors. */
export const LOG_LINES_MAX = 50;
const LABEL_LENGTH_MAX = 160;

/** The beginning of a function's source, on one line. */
export const labelOf = (run) => `${run}`.replace(/\s+/g, ' ').slice(0, LABEL_LENGTH_MAX);

export const section = (title, lines) =>
  lines.length === 0 ? [`${title}: none`] : [`${title}:`, ...lines.map((line) => `  ${line}`)];

/** Resolves to the lines of `promise`, or to one that says why they are missing. */
export function withinDeadline(promise, deadlineMs) {
  let timer;
  const deadline = new Promise((resolve) => {
    timer = setTimeout(resolve, deadlineMs, [`unknown: no response within ${deadlineMs} ms`]);
  });
  return Promise.race([promise.catch((error) => [`unknown: ${error.message}`]), deadline]).finally(() => clearTimeout(timer));
}

/** The calls into a browser that have not returned. */
export class PendingCalls {
  #calls = new Set();

  track(label, promise) {
    const call = { label, startedAt: performance.now() };
    this.#calls.add(call);
    return promise.finally(() => this.#calls.delete(call));
  }

  lines() {
    return [...this.#calls].map(({ label, startedAt }) => `for ${Math.round(performance.now() - startedAt)} ms: ${label}`);
  }
}
