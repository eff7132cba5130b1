// What a seed tests. Each seed enables a random subset of the features, so that rare combinations get long runs of their own.

import { missingCapabilities } from '../../../target/js/base/capabilities.js';

const REGIONS = ['eu-west-1', 'eu-west-2', 'eu-central-1'];

/** The share of seeds that have each feature. */
const FEATURES = {
  restarts: 0.7,
  crashes: 0.7,
  indexChanges: 0.5,
  streamChanges: 0.5,
  tableChanges: 0.5,
  transactions: 0.6,
  ttl: 0.5,
  observers: 0.6,
  checkpoints: 0.3,
  shortJournal: 0.5,
  manyItems: 0.08,
  smallCache: 0.6,
};

/** The features that need a capability. */
const FEATURES_BY_CAPABILITY = {
  /** `Deployment.inject()`. */
  outages: { outages: 0.6, fatalOutages: 0.4 },
  /** `openRegions()` and global tables. */
  regions: { regions: 0.5, strong: 0.6, cuts: 0.6, partialOpenings: 0.3 },
  /** `db.cluster`, and the option `cluster`. */
  cluster: { latency: 0.5, failovers: 0.3, splits: 0.5 },
  /** Backups and PITR. Earlier contents are checked only together with `cluster`, which tells the database's time. */
  backups: { backups: 0.4, history: 0.2, restores: 0.3 },
  relaxed: { relaxed: 0.25 },
  encryption: { encryption: 0.3 },
  keyChanges: { keyChanges: 0.7 },
  /** The options `version` and `upgrade`. */
  upgrades: { upgrades: 0.6 },
  /** The database reads the clock of host.mjs, which then jumps. */
  clockChanges: { clockChanges: 0.3 },
  compact: { compactions: 0.6 },
  snapshots: { snapshots: 0.3 },
  liveScans: { live: 1 },
  subscriptions: { subscriptions: 1 },
  namedSubscriptions: { namedSubscriptions: 0.6 },
  /** The deployment passes the records of every stream to `world.onStream()`. */
  onStream: { onStream: 1 },
  /** GetItem is consistent even without `ConsistentRead`. */
  freshReads: { freshReads: 1 },
};

/** These follow from the seed's number. They are not drawn, so that the canaries can run without them on the same seeds. */
export const PERIODIC_FEATURES = {
  readFaults: (seed) => seed % 3 === 1,
  compressible: (seed) => seed % 5 < 3,
  compressionChanges: (seed) => seed % 7 > 3,
  lastingFaults: (seed) => seed % 4 === 2,
  overlappingFaults: (seed) => seed % 4 === 0,
  keyLists: (seed) => seed % 9 > 4,
  uncompressed: (seed) => seed % 10 === 2,
  smallSlices: (seed) => seed % 6 === 4,
  // Only fresh seeds, and those that main.mjs adds. The others were chosen for the situations that they reach.
  smallSegments: (seed) => seed >= 100_000 && seed % 13 < 5,
  layoutMigrations: (seed) => seed % 4 === 3,
  chained: (seed) => seed % 3 === 2,
  networkKills: (seed) => seed % 11 > 7,
  stalls: (seed) => seed % 13 === 12,
  keptEngines: (seed) => (seed % 11) % 3 < 2,
};

/**
 * `callOrder` replaces the workload by that of order/. Simulated latency would reorder its requests, and global tables make a database resident.
 */
const CALL_ORDER = { latency: false, regions: false, observers: false };

/**
 * The scenarios of unattended/ and hot-rows.mjs. Of every 16 seeds, those in `seeds` have one. They are not drawn either.
 */
export const SCENARIOS = {
  // History retains deleted items. The others write at an opening, or in a handler that retries until it succeeds.
  // The reserve covers the rounding of a file system only for segments of the real size.
  quotas: {
    seeds: [3, 6, 11, 14],
    excludes: ['history', 'upgrades', 'singleOwner', 'writingHandler', 'regions', 'smallSegments'],
  },
  // The secrets must be visible in the storage.
  longSleeps: { seeds: [7, 12], excludes: ['history', 'encryption', 'encryptionKey'] },
  bursts: { seeds: [5], excludes: ['history'] },
  // Global tables make a database resident.
  hotRows: { seeds: [0, 9], excludes: ['regions'] },
};
/** A scenario brings its own load. */
const LOADS = ['checkpoints', 'manyItems', 'steadyWrites', 'shortOpenings'];

function scenarioOf(seed, forced, optIn) {
  const names = forced.callOrder ? [] : Object.keys(SCENARIOS).filter((name) => forced[name] !== false);
  return (
    names.find((name) => forced[name]) ??
    names.find((name) => !optIn.includes(name) && SCENARIOS[name].seeds.includes(seed % 16))
  );
}

const CAPABILITIES = Object.keys(FEATURES_BY_CAPABILITY);

/** What the package's table allows a deployment, without what its simulation leaves `untested`. `onStream` and `freshReads` are opt-in. */
export function capabilitiesOf(deployment, { untested = [] } = {}) {
  rejectUnknown('capability', untested, CAPABILITIES);
  const excluded = [...missingCapabilities(deployment).map(([name]) => name), ...untested, 'onStream', 'freshReads'];
  if (excluded.includes('subscriptions')) excluded.push('namedSubscriptions');
  return CAPABILITIES.filter((name) => !excluded.includes(name));
}

function rejectUnknown(kind, names, known) {
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new TypeError(`There is no ${kind} ${unknown}; use ${known.join(', ')}`);
}

/** `forced` switches features on or off, by name. The others stay as the seed draws them. */
export function configOf(
  seed,
  { next, pick },
  { capabilities, features, optInFeatures, optInScenarios },
  { callOrder, ...selected },
) {
  const scenario = scenarioOf(seed, { callOrder, ...selected }, optInScenarios);
  const excluded = scenario ? [...LOADS, ...SCENARIOS[scenario].excludes] : [];
  const forced = { ...Object.fromEntries(excluded.map((name) => [name, false])), ...selected, ...(callOrder && CALL_ORDER) };
  rejectUnknown('capability', capabilities, CAPABILITIES);
  const shares = Object.assign({}, FEATURES, ...capabilities.map((name) => FEATURES_BY_CAPABILITY[name]), features);
  rejectUnknown('feature', Object.keys(selected), [
    ...Object.keys({ ...shares, ...PERIODIC_FEATURES, ...SCENARIOS }),
    ...optInFeatures,
  ]);
  const enabled = Object.keys(shares).filter((name) => next() < Number(forced[name] ?? shares[name]));
  enabled.push(...optInFeatures.filter((name) => forced[name]));
  enabled.push(...Object.keys(PERIODIC_FEATURES).filter((name) => forced[name] ?? PERIODIC_FEATURES[name](seed)));
  const has = Object.fromEntries(enabled.map((name) => [name, true]));
  Object.assign(has, { callOrder }, scenario && { [scenario]: true });
  const count = pick([2, 3, 3]);
  const divisor = pick([16, 64, 200]);
  const regions = REGIONS.slice(0, has.regions ? count : 1);
  has.upgrades &&= regions.length === 1;
  has.cuts &&= regions.length > 1;
  has.strong &&= regions.length === 3;
  return { has, scenario, regions, hasWitness: next() < 0.4, journalDivisor: has.shortJournal ? divisor : 1 };
}
