// Runs the seeds and canaries that the environment selects, in the process of one deployment. The model of offline sync uses it too.

import assert from 'node:assert/strict';
import { recordedSeed, reportCatch } from '../../support/canary-seeds.mjs';
import { isFullScale, scaled } from '../../support/scale.mjs';

/** So many seeds are searched if a canary's recorded seed passes. */
const SEARCHED_SEEDS = 300;
/** `MODEL_PART=quick`, as in `npm test`, runs only so many seeds of the main workload. */
const QUICK_SEEDS = 2;
/** So many seeds of a longer list than that run twice, to check that they are deterministic. */
const REPEATED_SEEDS = scaled(1, 2);
/** The share of the trace that the second run covers. */
const REPEATED_SHARE = scaled(1 / 3, 1);

export const [name] = process.argv.slice(2);
const { MODEL_SEED, MODEL_SEEDS, MODEL_CANARY, MODEL_WITH, MODEL_WITHOUT, MODEL_BUILD, MODEL_PART } = process.env;
export const selection = { with: MODEL_WITH?.split(','), without: MODEL_WITHOUT?.split(',') };
export const isQuick = MODEL_PART === 'quick';
export const isDefaultRun =
  !isQuick && [MODEL_SEEDS, MODEL_WITH, MODEL_WITHOUT, MODEL_BUILD].every((value) => value === undefined);

// The test has been killed.
process.on('disconnect', () => process.exit(1));
process.channel?.unref();

/** The argument of `runModel()`. */
let model;
/** Of this process's canaries in tests/canary-seeds.txt. */
const group = () => `${model.name}/${name}`;

function run(seed, { with: on = [], without: off = [] } = selection, canary = undefined, linesMax = Number.POSITIVE_INFINITY) {
  const forced = Object.fromEntries([...off, ...on].map((feature) => [feature, on.includes(feature)]));
  return model.runSeed(seed, { forced, canary, linesMax });
}

/** Takes a list of seeds, or their number. */
export function seeds(chosen) {
  if (MODEL_SEEDS === undefined && Array.isArray(chosen)) return chosen;
  const text = MODEL_SEEDS ?? String(chosen);
  const [first, end] = text.includes('..') ? text.split('..').map(Number) : [0, Number(text)];
  assert.ok(Number.isInteger(first) && end > first, 'MODEL_SEEDS must be a count such as 1000, or a range such as 500..1000');
  return Array.from({ length: end - first }, (_, at) => first + at);
}

/** The seeds of the main workload. `MODEL_SEEDS` replaces all of them. */
export function mainSeeds({ seeds: chosen, regressionSeeds = [] }) {
  const all = new Set([...seeds(chosen), ...(MODEL_SEEDS === undefined ? regressionSeeds : [])]);
  return [...all].slice(0, isQuick ? QUICK_SEEDS : undefined);
}

function fail(message) {
  console.error(`${name}: ${message}`);
  process.exitCode = 1;
}

function failSeed(seed, message, features = selection, which = { MODEL_SEED: String(seed) }) {
  const variables = Object.entries({
    MODEL_BUILD,
    MODEL_FROM: process.env.MODEL_FROM,
    MODEL_WITH: features.with?.join(),
    MODEL_WITHOUT: features.without?.join(),
    MODEL_DEPLOYMENT: name,
    ...which,
  });
  const assignments = variables.filter(([, value]) => value).map((pair) => pair.join('='));
  fail(`seed ${seed}: ${message}\n  repeat with: ${assignments.join(' ')} node ${model.file}`);
}

async function traceSeed(seed, canary) {
  const { failure, config, trace } = await run(seed, model.canaries[canary], canary);
  console.log([JSON.stringify(config), ...trace, failure?.cause?.stack ?? ''].join('\n'));
  if (failure) fail(`seed ${seed}: ${failure.message}`);
}

/** Returns the sum of the seeds' coverage. */
export async function checkSeeds(all, features, title) {
  const start = process.cpuUsage();
  const traces = new Map();
  const total = {};
  for (const seed of all) {
    const { failure, trace, coverage, digest } = await run(seed, features);
    if (digest !== undefined) console.log(`${name}: seed ${seed} has the digest ${digest}`);
    if (failure) failSeed(seed, failure.message, features);
    else if (traces.size < REPEATED_SEEDS && all.length > QUICK_SEEDS) traces.set(seed, trace);
    for (const [situation, count] of Object.entries(coverage)) total[situation] = (total[situation] ?? 0) + count;
  }
  for (const [seed, first] of traces) {
    const lines = Math.ceil(first.length * REPEATED_SHARE);
    const { trace } = await run(seed, features, undefined, isFullScale ? undefined : lines);
    const at = first.slice(0, lines).findIndex((line, index) => line !== trace[index]);
    if (at < 0) continue;
    // A single seed runs only once, and the cause may be what the seeds in between have left behind.
    failSeed(seed, `a second run differs in line ${at}:\n  ${first[at]}\n  ${trace[at]}`, selection, { MODEL_SEEDS });
  }
  const { user, system } = process.cpuUsage(start);
  const counts = Object.keys(total)
    .sort()
    .map((situation) => `; ${situation}: ${total[situation]}`);
  console.log(`${name}: ${all.length} ${title} in ${((user + system) / 1e6).toFixed(1)} CPU seconds${counts.join('')}`);
  return total;
}

export function checkCoverage(title, coverage, expected) {
  const missed = expected.filter((situation) => !(situation in coverage));
  if (isDefaultRun && missed.length > 0) fail(`the ${title} have no ${missed.join(', no ')}`);
}

/** Returns the first run that fails without a rule, if there is one. */
async function catchCanary(rule) {
  const { canaries, patchErrors } = model;
  if (patchErrors.has(rule)) return fail(`the canary "${rule}" does not apply: ${patchErrors.get(rule).message}`);
  const features = canaries[rule];
  const recorded = recordedSeed(group(), rule);
  for (const seed of new Set([recorded, ...seeds(SEARCHED_SEEDS)])) {
    const { failure, trace } = await run(seed, features, rule);
    if (!failure?.message.startsWith(features.failsWith ?? '')) continue;
    // If the package lost the rule, or failed for another reason, the control run would fail in the same line.
    const lines = seed === recorded && !isFullScale ? trace.length : Number.POSITIVE_INFINITY;
    return { rule, seed, features, message: failure.message, lines };
  }
  return fail(`no seed fails without "${rule}"`);
}

/** A failure counts only if the control run passes, which has the rule in place. Canaries with the same seed and features share one. */
async function checkCanaries(rules) {
  const byControl = new Map();
  for (const rule of rules) {
    const caught = await catchCanary(rule);
    if (caught === undefined) continue;
    const key = `${caught.seed} ${[...new Set(caught.features.with)].sort()} ${[...new Set(caught.features.without)].sort()}`;
    byControl.set(key, [...(byControl.get(key) ?? []), caught]);
  }
  for (const catches of byControl.values()) {
    const [{ seed, features }] = catches;
    const { failure } = await run(seed, features, undefined, Math.max(...catches.map(({ lines }) => lines)));
    if (failure) failSeed(seed, failure.message, features);
    for (const { rule, message } of failure ? [] : catches) {
      console.log(`${name}: without "${rule}", seed ${seed} fails: ${message.slice(0, 160)}`);
      reportCatch(group(), rule, seed);
    }
  }
}

/**
 * Takes `{ name, file, canaries, patchErrors, runSeed, checkWorkloads }`. `name` is the model's in tests/canary-seeds.txt, and `file` is the test
 * that repeats a seed. `runSeed(seed, { forced, canary, linesMax })` ends without a failure once its trace has more than `linesMax` lines.
 */
export async function runModel(given) {
  model = given;
  const rules = Object.keys(model.canaries).filter((rule) => new RegExp(MODEL_CANARY ?? '').test(rule));
  if (MODEL_SEED !== undefined) await traceSeed(Number(MODEL_SEED), MODEL_CANARY && rules[0]);
  else {
    // Stack traces are slow to capture, and are printed only for a single seed.
    Error.stackTraceLimit = 1;
    if (MODEL_CANARY === undefined) await model.checkWorkloads();
    if (MODEL_CANARY !== undefined || isDefaultRun) await checkCanaries(rules);
  }
}
