// The rare states that CI's seeds must reach on a deployment.

const EVERYWHERE = [
  ...['removeTable', 'redefineTable', 'moveTable', 'removeIndex', 'redefineIndex', 'removeTtl', 'rewrite', 'extend', 'exempt'],
  'skipped versions',
  'late creations',
  'restores of an earlier version',
  'failures before any change',
  'failures halfway',
  'resumed upgrades',
  'rollbacks of a partial upgrade',
  'rollbacks of a complete upgrade',
  'expired items saved by an upgrade',
  'items saved from a new TTL',
  'TTLs postponed by the hourly limit',
  'expired items kept by a template',
  'paused TTLs that resume',
  'repairs with paused sweeps',
  'paused restores',
];

const ATOMIC = [
  'failures that are undone',
  'rollbacks of an undone upgrade',
  'retries of steps that are not idempotent',
  'atomic upgrades of partly converted data',
  'upgrades that a key fails',
];
const WITH_ARCHIVE = [
  ...EVERYWHERE,
  ...ATOMIC,
  'TTLs left off after a restore',
  'TTLs that a template enables after a restore',
];
const CONCURRENT = [
  ...EVERYWHERE,
  'openings beside an earlier release',
  'concurrent upgrades',
  'openings beside a repair',
  'paused key-value stores',
  'paused second instances',
  'forks of a paused second instance',
];

const WITH_OWNER = [...CONCURRENT, ...ATOMIC, 'TTLs that another handle runs'];

export const REQUIRED_STATES = {
  directory: [...WITH_ARCHIVE, 'paused key-value stores', 'forks of a paused database'],
  followers: WITH_OWNER,
  tabs: WITH_OWNER,
  shared: CONCURRENT,
  object: [
    ...WITH_ARCHIVE,
    ...['current', 'pending', 'newer'].map((state) => `wakes of a ${state} object with expired items`),
    'wakes of a pending object without expired items',
  ],
};
