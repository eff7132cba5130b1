// The rules by which owners without a lock fence each other. patches.mjs describes the format.

const LOG = 'database/owner/owner-log.js';
const FENCING = 'database/owner/fencing.js';
const PERSISTENCE = 'database/owner/persistence.js';
const RECOVERY = 'database/owner/recovery.js';

export const common = {
  with: ['interruptions', 'manyInterruptions', 'restores'],
  without: [
    'regions',
    'checkpoints',
    'manyItems',
    'steadyWrites',
    'shortOpenings',
    'backups',
    'history',
    'relaxed',
    'encryption',
    'tableChanges',
    'observers',
    'upgrades',
    'latency',
    'failovers',
    'outages',
  ],
};

const LATE_WRITES = { with: ['lateWrites'], without: ['shortJournal', 'smallCache', 'ttl'] };

export default {
  'ownership is checked after each batch': {
    file: LOG,
    find: 'await this.fencing.refuseIfOvertaken(); if (batches)',
    replace: 'if (!CANARY) $&',
  },
  'ownership is checked for a consistent read': {
    file: PERSISTENCE,
    find: 'if (!Wait.needsCheck(wait)',
    replace: '$& || CANARY',
  },
  'a reader in doubt writes a batch': {
    file: PERSISTENCE,
    find: 'if (this.#isInDoubt',
    replace: '$& && !CANARY',
  },
  'ownership is checked before a missing segment counts as damage': {
    with: ['smallCache'],
    file: PERSISTENCE,
    find: 'segments.onMissing =',
    replace: 'if (!CANARY) $&',
  },
  'ownership is checked before garbage is deleted': {
    file: LOG,
    find: 'await this.fencing.refuseIfOvertaken(); this.#garbage',
    replace: 'if (!CANARY) $&',
  },
  'a newer root stays': {
    file: LOG,
    find: 'generation > (retained[0] ?? 0)',
    replace: '$& && !CANARY',
  },
  'a claim is withdrawn if another process has written': {
    file: FENCING,
    find: 'this.#rejectNew(await this.#stateKeys()); const keys',
    replace: 'if (!CANARY) $&',
  },
  'two owners never share an epoch': {
    file: FENCING,
    find: 'if (!others.includes(term)',
    replace: '$& || CANARY',
  },
  'skipped epochs are void': {
    file: RECOVERY,
    find: '|| isSkipped(term)',
    replace: '$& && !CANARY',
  },
  'a late root with a void batch is void': {
    file: RECOVERY,
    find: 'later.some(({ first }) => first <= group)',
    replace: '$& && !CANARY',
  },
  'recovery restarts if a checkpoint deletes what it reads': {
    file: RECOVERY,
    find: 'if (roots(keys) === roots(listed)',
    replace: '$& || CANARY',
  },
  'the first batch of an epoch is written even if empty': {
    file: PERSISTENCE,
    find: "fencing.isNeeded ? 'fenced'",
    replace: '!CANARY && $&',
    ...LATE_WRITES,
  },
  'recovery takes the newest root': {
    file: RECOVERY,
    find: 'b.generation - a.generation',
    replace: '(CANARY ? -1 : 1) * ($&)',
    ...LATE_WRITES,
  },
};
