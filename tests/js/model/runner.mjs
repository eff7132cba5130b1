// Runs the seeds and canaries that the environment selects, in the process of one deployment. The model of offline sync uses it too.

import assert from 'node:assert/strict';
import { recordedSeed, reportCatch } from '../../support/canary-seeds.mjs';

/** So many seeds are searched if a canary's recorded seed passes. */
const SEARCHED_SEEDS = 300;
/** So many seeds of a longer list run twice, to check that they are deterministic. */
const REPEATED_SEEDS = 2;
/** `npm test` runs so many seeds of the main workload, and `npm run test:extended` everything else. */
const QUICK_SEEDS = 2;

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

function run(seed, { with: on = [], without: off = [] } = selection, canary = undefined) {
  const forced = Object.fromEntries([...off, ...on].map((feature) => [feature, on.includes(feature)]));
  return model.runSeed(seed, { forced, canary });
}

export function seeds(count) {
  const text = MODEL_SEEDS ?? String(count);
  const [first, end] = text.includes('..') ? text.split('..').map(Number) : [0, Number(text)];
  assert.ok(Number.isInteger(first) && end > first, 'MODEL_SEEDS must be a count such as 1000, or a range such as 500..1000');
  return Array.from({ length: end - first }, (_, at) => first + at);
}

function fail(message) {
  console.error(`${name}: ${message}`);
  process.exitCode = 1;
}

function failSeed(seed, message, features = selection) {
  const variables = Object.entries({
    MODEL_BUILD,
    MODEL_WITH: features.with?.join(),
    MODEL_WITHOUT: features.without?.join(),
    MODEL_DEPLOYMENT: name,
    MODEL_SEED: String(seed),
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
    const { failure, trace, coverage } = await run(seed, features);
    if (failure) failSeed(seed, failure.message, features);
    else if (traces.size < REPEATED_SEEDS && all.length > REPEATED_SEEDS) traces.set(seed, trace);
    for (const [situation, count] of Object.entries(coverage)) total[situation] = (total[situation] ?? 0) + count;
  }
  for (const [seed, first] of traces) {
    const { trace } = await run(seed, features);
    const at = first.findIndex((line, index) => line !== trace[index]);
    if (at >= 0) failSeed(seed, `a second run differs in line ${at}:\n  ${first[at]}\n  ${trace[at]}`, features);
  }
  const { user, system } = process.cpuUsage(start);
  const counts = Object.keys(total)
    .sort()
    .map((situation) => `; ${situation}: ${total[situation]}`);
  console.log(`${name}: ${all.length} ${title} in ${((user + system) / 1e6).toFixed(1)} CPU seconds${counts.join('')}`);
  return total;
}

/** Checks those seeds of the main workload that belong to `MODEL_PART`, and returns their coverage. */
export async function checkPart(all, expected) {
  const [quick, extended] = [all.slice(0, QUICK_SEEDS), all.slice(QUICK_SEEDS)];
  const coverage = await checkSeeds({ quick, extended }[MODEL_PART] ?? all, selection, 'seeds');
  if (MODEL_PART !== 'extended' || expected.every((situation) => situation in coverage)) return coverage;
  // Coverage is required of both parts together.
  return { ...(await checkSeeds(quick, selection, 'quick seeds')), ...coverage };
}

export function checkCoverage(title, coverage, expected) {
  const missed = expected.filter((situation) => !(situation in coverage));
  if (isDefaultRun && missed.length > 0) fail(`the ${title} have no ${missed.join(', no ')}`);
}

const controls = new Map();

/** A failure counts only if the same run passes with the rule in place. Many canaries share that run. */
async function passesIntact(seed, features) {
  const key = `${seed} ${features.with} ${features.without}`;
  if (!controls.has(key)) controls.set(key, (await run(seed, features)).failure?.message);
  const message = controls.get(key);
  if (message !== undefined) failSeed(seed, message, features);
  return message === undefined;
}

async function checkCanary(rule) {
  const { canaries, patchErrors } = model;
  if (patchErrors.has(rule)) return fail(`the canary "${rule}" does not apply: ${patchErrors.get(rule).message}`);
  const { failsWith = '' } = canaries[rule];
  const group = `${model.name}/${name}`;
  for (const seed of new Set([recordedSeed(group, rule), ...seeds(SEARCHED_SEEDS)])) {
    const { failure } = await run(seed, canaries[rule], rule);
    if (!failure?.message.startsWith(failsWith)) continue;
    if (!(await passesIntact(seed, canaries[rule]))) return;
    reportCatch(group, rule, seed);
    return console.log(`${name}: without "${rule}", seed ${seed} fails: ${failure.message.slice(0, 160)}`);
  }
  fail(`no seed fails without "${rule}"`);
}

/**
 * Takes `{ name, file, canaries, patchErrors, runSeed, checkWorkloads }`. `name` is the model's in tests/canary-seeds.txt, and `file` is the test
 * that repeats a seed.
 */
export async function runModel(given) {
  model = given;
  const rules = Object.keys(model.canaries).filter((rule) => new RegExp(MODEL_CANARY ?? '').test(rule));
  if (MODEL_SEED !== undefined) await traceSeed(Number(MODEL_SEED), MODEL_CANARY && rules[0]);
  else {
    // Stack traces are slow to capture, and are printed only for a single seed.
    Error.stackTraceLimit = 1;
    if (MODEL_CANARY === undefined) await model.checkWorkloads();
    if (MODEL_CANARY !== undefined || isDefaultRun) for (const rule of rules) await checkCanary(rule);
  }
}
