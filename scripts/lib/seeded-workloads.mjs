// The workloads of `npm run test:seeds`. `command(first, count)` returns the variables and the words of the command that runs those seeds.
// `failed` matches a failing seed in its output, unless that has a line `repeat with: COMMAND` for each.

import { deploymentsIn } from '../../tests/js/model/processes.mjs';
import { StepFailed } from './terminal.mjs';

export const SIMULATORS = {
  sim: { faults: 'whatever_goes_wrong', failovers: 'while_one_member', networks: 'every_seed_holds' },
  database_sim: {
    'one-region': 'one_region_matches',
    'call-order': 'results_are_those_of_call_order',
    quota: 'a_quota_stops',
    backups: 'backups_share',
    daily: 'daily_backups',
    joint: 'joint_merges_continue',
    instances: 'instances_of_a_shared_store',
    damage: 'damage_fails',
    visits: 'short_visits',
    regions: 'several_regions_converge',
    cache: 'at_every_cache_size',
  },
  spread_sim: {
    faults: 'random_faults',
    repetition: ['random_faults', 1_000_000],
    destruction: ['random_faults', 2_000_000],
    corruption: 'a_corrupt_message',
  },
};

/** The folders of the models, under tests/js. */
export const MODEL_FOLDERS = {
  model: 'model',
  'sync-model': 'sync/model',
  'archive-model': 'archive/model',
  'release-model': 'releases',
  'gap-model': 'streams/model',
};

const simulators = Object.entries(SIMULATORS).flatMap(([target, modes]) =>
  Object.entries(modes).map(([mode, test]) => {
    const [filter, offset] = [test].flat();
    return {
      name: `${target}/${mode}`,
      target,
      offset,
      command: (SIM_SEED, count) => [
        { SIM_SEED, SIM_SEEDS: count > 1 ? count : undefined },
        ['cargo', 'test', '--test', target, filter, '--', '--nocapture'],
      ],
      failed: /(?:SIM_SEED=|^seed )(\d+)/gm,
    };
  }),
);

const models = Object.entries(MODEL_FOLDERS).flatMap(([model, folder]) =>
  deploymentsIn(new URL(`../../tests/js/${folder}/`, import.meta.url)).map((MODEL_DEPLOYMENT) => ({
    name: `${model}/${MODEL_DEPLOYMENT}`,
    command: (first, count) => [
      { MODEL_DEPLOYMENT, MODEL_SEEDS: `${first}..${first + count}` },
      ['node', `tests/js/${folder}/model.test.mjs`],
    ],
  })),
);

const inWorkerd = (name, file) => ({
  name: `workerd/${name}`,
  command: (FIRST_SEED, SEEDS) => [{ FIRST_SEED, SEEDS }, ['node', `tests/runtimes/${file}.test.mjs`]],
  failed: /^not ok .*\bseed (\d+)/gm,
});

const WORKLOADS = [
  ...simulators,
  inWorkerd('application', 'application/application'),
  inWorkerd('termination', 'application/termination'),
  inWorkerd('releases', 'releases/releases'),
  inWorkerd('spread', 'connect/spread'),
  {
    name: 'kv-model',
    command: (FIRST_SEED, KV_SEEDS) => [{ FIRST_SEED, KV_SEEDS }, ['node', 'tests/js/kv/model.test.mjs']],
    failed: /\bseed (\d+), round/g,
  },
  ...['migration', 'kept-engine'].map((name) => ({
    name: `${name}-model`,
    command: (FIRST_SEED, SEEDS) => [{ FIRST_SEED, SEEDS }, ['node', `tests/js/cloudflare/${name}.test.mjs`]],
    failed: /^not ok .*\bseed (\d+)/gm,
  })),
  {
    name: 'budget-model',
    command: (first, count) => [
      { MODEL_DEPLOYMENT: 'shared', MODEL_WITH: 'budgets', MODEL_SEEDS: `${first}..${first + count}` },
      ['node', 'tests/js/model/model.test.mjs'],
    ],
  },
  ...models,
];

/** A name selects one workload (`model/locked`), or all before a slash (`model`). No name selects all. */
export function workloadsOf(names) {
  const matches = (workload, name) => `${workload.name}/`.startsWith(`${name}/`);
  const unknown = names.filter((name) => !WORKLOADS.some((workload) => matches(workload, name)));
  if (unknown.length > 0) {
    const known = WORKLOADS.map(({ name }) => name).join(', ');
    throw new StepFailed(`There is no workload ${unknown.join(', ')}.`, `choose from these, or their first parts: ${known}.`);
  }
  return WORKLOADS.filter((workload) => names.length === 0 || names.some((name) => matches(workload, name)));
}

export function commandLine(workload, first, count) {
  const [env, words] = workload.command(first, count);
  const assignments = Object.entries(env).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
  return [...assignments, ...words].join(' ');
}

/** The commands that repeat the failures which a batch has printed. */
export function failuresIn(workload, output) {
  const printed = output.match(/(?<=repeat with: ).*/g) ?? [];
  const seeds = printed.length > 0 || !workload.failed ? [] : [...output.matchAll(workload.failed)];
  return [...new Set([...printed, ...seeds.map(([, seed]) => commandLine(workload, Number(seed), 1))])];
}
