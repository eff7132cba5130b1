// The seeded model test. docs/internals/model-test.md explains what it does, and its environment variables.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSeed } from './run.mjs';

const { MODEL_SEED, MODEL_SEEDS = '60', MODEL_WITHOUT = '', MODEL_PACKAGE } = process.env;
const without = MODEL_WITHOUT.split(',').filter(Boolean);

function seeds() {
  if (MODEL_SEED !== undefined) return [Number(MODEL_SEED)];
  const [first, end] = MODEL_SEEDS.includes('..') ? MODEL_SEEDS.split('..').map(Number) : [0, Number(MODEL_SEEDS)];
  assert.ok(Number.isInteger(first) && end > first, 'MODEL_SEEDS must be a count such as 1000, or a range such as 500..1000');
  return Array.from({ length: end - first }, (_, at) => first + at);
}

function command(seed) {
  const variables = Object.entries({ MODEL_PACKAGE, MODEL_WITHOUT, MODEL_SEED: String(seed) }).filter(([, value]) => value);
  return `${variables.map((pair) => pair.join('=')).join(' ')} node tests/js/model/model.test.mjs`;
}

test('the database agrees with the model through faults, crashes and reopenings', async () => {
  const failures = [];
  for (const seed of seeds()) {
    const { failure, config, trace } = await runSeed(seed, without);
    if (MODEL_SEED !== undefined) console.log([JSON.stringify(config), ...trace, failure?.cause?.stack ?? ''].join('\n'));
    if (failure === undefined) continue;
    failures.push(`seed ${seed}: ${failure.message}\n  repeat with: ${command(seed)}`);
    console.log(failures.at(-1));
  }
  assert.ok(failures.length === 0, `${failures.length} seeds failed. The first:\n${failures[0]}`);
});

test('a seed gives the same run every time', { skip: MODEL_SEED !== undefined }, async () => {
  for (const seed of [1, 2, 3, 4]) assert.deepEqual((await runSeed(seed)).trace, (await runSeed(seed)).trace);
});
