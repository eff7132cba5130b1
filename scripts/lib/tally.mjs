// Test counts, parsed from the output of the test runners. `inapplicable` counts those skipped tests that are expected to skip.

export const NONE = Object.freeze({ passed: 0, failed: 0, skipped: 0, inapplicable: 0 });

/** Sums the `passed`, `failed` and `skipped` groups of every match of `pattern`. */
function sum(output, pattern) {
  const counts = { ...NONE };
  for (const { groups } of output.matchAll(pattern)) {
    for (const name of Object.keys(counts)) counts[name] += Number(groups[name] ?? 0);
  }
  return counts;
}

const ESCAPES = new RegExp(`${String.fromCharCode(27)}\\[[0-9;]*m`, 'g');
const plain = (output) => output.replace(ESCAPES, '');

/** cargo test and wasm-bindgen-test-runner: one line a test binary. */
export const cargoCounts = (output) =>
  sum(plain(output), /^test result: \w+\. (?<passed>\d+) passed; (?<failed>\d+) failed; (?<skipped>\d+) ignored/gm);

/**
 * node --test with the spec reporter: `ℹ pass 3`, `ℹ fail 1`, `ℹ cancelled 0`, `ℹ skipped 2`. A test that cannot run on a platform gives
 * a skip reason that starts with `not applicable:`.
 */
export function nodeCounts(output) {
  const text = plain(output);
  return {
    ...sum(text, /^ℹ (?:pass (?<passed>\d+)|(?:fail|cancelled) (?<failed>\d+)|(?:skipped|todo) (?<skipped>\d+))$/gmu),
    inapplicable: text.match(/^\s*﹣ .* # not applicable: /gmu)?.length ?? 0,
  };
}

export const withoutNodeCounts = (output) =>
  output.replace(/^ℹ (tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) [\d.]+\n/gmu, '');

/** Whether Node's test runner has reached its end. */
export const hasNodeCounts = (output) => /^ℹ duration_ms /mu.test(plain(output));

/** The canaries whose recorded seed has missed them. */
export const staleSeeds = (output) => output.match(/(?<=stale canary seed: ).*/g) ?? [];

/** The lines of one failure that the end of a run repeats. */
const FAILURE_LINES = 12;

/** The beginning of each failure that node --test lists after its counts. */
export function nodeFailures(output) {
  const [, listed = ''] = plain(output).split(/^✖ failing tests:$/mu);
  const failures = listed.split(/^(?=test at )/m).filter((failure) => failure.trim() !== '');
  return failures.map((failure) => failure.trim().split('\n').slice(0, FAILURE_LINES).join('\n').slice(0, 1_500));
}

/**
 * The result of one suite from a runner's exit code and counts. A runner that failed without counting a failure, or that found
 * no test where there are test files, is one failure: nothing may pass by not running.
 */
export function result(code, counts) {
  const silent = code !== 0 && counts.failed === 0;
  const empty = code === 0 && counts.passed + counts.failed + counts.skipped === 0;
  return {
    ...counts,
    failed: counts.failed + (silent || empty ? 1 : 0),
    note: empty ? 'ran no test' : silent ? `exited with code ${code}` : '',
  };
}

export const add = (a, b) => ({
  passed: a.passed + b.passed,
  failed: a.failed + b.failed,
  skipped: a.skipped + b.skipped,
  inapplicable: a.inapplicable + b.inapplicable,
  note: [a.note, b.note].filter(Boolean).join('; '),
});

/** For CI: every skipped test counts as failed, except those that are not applicable. */
export function failUnexpectedSkips(counts) {
  const unexpected = counts.skipped - counts.inapplicable;
  if (unexpected <= 0) return counts;
  return add(counts, { ...NONE, failed: unexpected, skipped: -unexpected, note: `${unexpected} skipped unexpectedly` });
}

/** The closing line of a run. */
export const summary = ({ passed, failed, skipped }) => `${passed} passed, ${failed} failed, ${skipped} skipped`;
