// npm run test:canaries [-- NAME...]: runs the canaries, and records the seeds that catch them in tests/canary-seeds.txt.
// A name is a simulator (`sim`), a model (`sync-model`), or one deployment of a model (`model/locked`).

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { deploymentsIn, FLAGS } from '../tests/js/model/processes.mjs';
import { parseSeeds, SEEDS_FILE, withSeeds } from '../tests/support/canary-seeds.mjs';
import { build, buildKind, buildOptions } from './build.mjs';
import { cargoTargets } from './lib/paths.mjs';
import { runOpen } from './lib/run.mjs';
import { MODEL_FOLDERS, SIMULATORS } from './lib/seeded-workloads.mjs';
import { main, StepFailed, say } from './lib/terminal.mjs';

/** A group's lines are replaced, so the caller's variables must not select only some of its canaries. */
const ALL_CANARIES = { MODEL_CANARY: '.', MODEL_SEED: undefined, MODEL_BUILD: undefined };

const modelGroups = Object.entries(MODEL_FOLDERS).flatMap(([model, path]) => {
  const folder = new URL(`../tests/js/${path}/`, import.meta.url);
  return deploymentsIn(folder).map((deployment) => ({
    name: `${model}/${deployment}`,
    model,
    command: process.execPath,
    args: [...FLAGS, fileURLToPath(new URL('main.mjs', folder)), deployment],
  }));
});

const simulatorGroups = Object.keys(SIMULATORS).map((name) => ({
  name,
  command: 'cargo',
  args: ['test', '--target-dir', cargoTargets.native, '--test', name, 'canary'],
}));

const GROUPS = [...modelGroups, ...simulatorGroups];

function groupsOf(names) {
  const matches = (group, name) => name === group.name || name === group.model;
  const unknown = names.filter((name) => !GROUPS.some((group) => matches(group, name)));
  if (unknown.length > 0) {
    const known = Object.keys({ ...SIMULATORS, ...MODEL_FOLDERS }).join(', ');
    throw new StepFailed(`There is no group ${unknown.join(', ')}.`, `choose from ${known}, or a deployment: model/locked.`);
  }
  return GROUPS.filter((group) => names.length === 0 || names.some((name) => matches(group, name)));
}

/** Runs the canaries of a group, and records their seeds at once, so that an interruption keeps them. Returns whether all were caught. */
async function record({ name, model, command, args }) {
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-canaries-'));
  try {
    const CANARY_LOG = join(folder, 'log');
    writeFileSync(CANARY_LOG, '');
    const { code } = await runOpen(command, args, { env: { ...ALL_CANARIES, CANARY_LOG } });
    const caught = parseSeeds(readFileSync(CANARY_LOG, 'utf8'));
    // cargo also succeeds if its filter matches no test.
    const isComplete = code === 0 && (model !== undefined || caught.length > 0);
    rewrite(caught, (group) => isComplete && group === name);
    return isComplete;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const rewrite = (caught, isReplaced) =>
  writeFileSync(SEEDS_FILE, withSeeds(readFileSync(SEEDS_FILE, 'utf8'), caught, isReplaced));

await main(async () => {
  const { values, positionals } = parseArgs({ options: buildOptions, allowPositionals: true });
  const queue = groupsOf(positionals);
  if (queue.some(({ model }) => model !== undefined)) await build(buildKind(values));
  const failed = [];
  const drain = async () => {
    for (let group = queue.shift(); group !== undefined; group = queue.shift()) {
      if (!(await record(group))) failed.push(group.name);
    }
  };
  await Promise.all(Array.from({ length: availableParallelism() }, drain));
  if (failed.length > 0) throw new StepFailed(`The canaries of ${failed.join(', ')} have failed. Their lines are kept.`);
  if (positionals.length === 0) rewrite([], (group) => !GROUPS.some(({ name }) => name === group));
  say('\ntests/canary-seeds.txt is current.');
});
