// The safety rules of a shared store's commit path. patches.mjs describes the format.

export const common = { without: ['observers', 'manyItems', 'checkpoints'] };

/** These would excuse an error. */
const FAULTS = ['outages', 'fatalOutages', 'failures', 'stalls', 'commitFaults', 'singleOwner'];

export default {
  'a response waits for its commit': {
    file: 'shared/rounds.js',
    find: 'if (isStored && !needsCheck && this.#isCurrent)',
    replace: 'if (CANARY && !isStored) return; $&',
    seed: 1,
  },
  'a short-lived instance completes its checkpoint': {
    file: 'shared/committer.js',
    find: '!this.#mayHaveStarted',
    replace: 'CANARY || $&',
    with: ['lambda'],
    seed: 1,
  },
  'a slot is written conditionally': {
    file: 'shared/slots.js',
    find: 'if (parts.length === 1)',
    replace: "if (CANARY) await storage.delete(keys.key('slot', number)); $&",
    seed: 1,
  },
  'a consistent read checks the log': {
    file: 'shared/rounds.js',
    find: 'mustBeCurrent && !isConfirmed',
    replace: '$& && !CANARY',
    seed: 1,
  },
  'a check confirms only earlier requests': {
    file: 'shared/rounds.js',
    find: 'this.#confirmedThrough = arrived;',
    replace: 'this.#confirmedThrough = CANARY ? tasks.lastNumber : arrived;',
    with: ['suspensions'],
    seed: 1,
  },
  'a batch has no part of a request in flight': {
    file: 'shared/rounds.js',
    find: 'isExecuting ||',
    replace: '!CANARY && $&',
    with: ['latency'],
    seed: 1,
  },
  'a batch follows the state that it was executed on': {
    file: 'shared/slot-log.js',
    find: 'loaded.isAtEndOf(store.log),',
    replace: 'CANARY || $&',
    with: ['suspensions', 'compactions'],
    seed: 2,
  },
  'a created slot counts only above the floor': {
    file: 'shared/log.js',
    find: 'newest <= this.generation + 1',
    replace: 'CANARY || $&',
    with: ['suspensions'],
    seed: 6,
  },
  'a missing slot counts only above the floor': {
    file: 'shared/log.js',
    find: '> (start ?? this).generation + 1',
    replace: '$& && !CANARY',
    with: ['suspensions'],
    seed: 1,
  },
  'a writer recognizes its own slot': {
    file: 'shared/log.js',
    find: 'last?.[1] === slot.attempt',
    replace: '$& && !CANARY',
    with: ['commitFaults'],
    seed: 3,
  },
  'a root records the last attempt of each writer': {
    file: 'shared/log.js',
    find: '[...this.#writers.values()]',
    replace: 'CANARY ? [] : $&',
    with: ['suspensions'],
    seed: 22,
  },
  'a failed conditional write may arrive later': {
    file: 'shared/log.js',
    find: 'sent === 1 && isCreated === false',
    // Every eighth attempt keeps the rule, or an outage would be retried without end.
    replace: '(CANARY && slot.attempt % 8 !== 0) || $&',
    with: ['commitFaults'],
    seed: 1,
  },
  'a write in doubt is not executed again': {
    file: 'shared/backend.js',
    find: 'isInDoubt && isWrite',
    replace: '$& && !CANARY',
    with: ['commitFaults'],
    seed: 2,
  },
  'a root follows the root that it builds on': {
    file: 'shared/slot-log.js',
    find: 'log.generation === loaded.generation',
    replace: 'CANARY || $&',
    with: ['suspensions', 'compactions'],
    seed: 1,
  },
  'a root with changes follows the state that they were executed on': {
    file: 'shared/slot-log.js',
    find: 'loaded.isAtEndOf(log)',
    replace: '(CANARY ? loaded.generation === log.generation : $&)',
    with: ['backups'],
    seed: 8,
  },
  'slots are deleted only after the pointer is stored': {
    file: 'shared/slot-log.js',
    find: 'await log.publish({ generation, slot: slot })',
    replace: '$&.catch((error) => CANARY || Promise.reject(error))',
    with: ['commitFaults'],
    seed: 3,
  },
  'the slots after the previous root are retained': {
    file: 'shared/slot-log.js',
    find: 'numbers[0] < previousPosition',
    replace: 'CANARY ? numbers[0] < log.root.position : $&',
    with: ['suspensions'],
    seed: 3,
  },
  'the segments of a checkpoint in progress are retained': {
    file: 'shared/slot-log.js',
    find: 'numbers[0] <= committed',
    replace: 'CANARY || $&',
    with: ['suspensions', 'compactions'],
    seed: 33,
  },
  'a pin retains segments': {
    file: 'shared/slot-log.js',
    find: 'isLivePin(numbers)',
    replace: '$& && !CANARY',
    with: ['suspensions', 'smallCache'],
    without: FAULTS,
    seed: 1,
  },
  'a read of a deleted segment is repeated': {
    file: 'shared/engines.js',
    find: 'const state = reader();',
    replace: 'if (CANARY) return; $&',
    with: ['suspensions', 'smallCache'],
    without: FAULTS,
    seed: 5,
  },
  'a conversion fences the single owner': {
    file: 'shared/conversion.js',
    find: 'async fence() {',
    replace: '$& if (CANARY) return;',
    with: ['singleOwner'],
    seed: 0,
  },
  'a conversion includes the last write of the single owner': {
    file: 'shared/slot-log.js',
    find: '!(await this.loaded.origin.isCurrent())',
    replace: '$& && !CANARY',
    with: ['singleOwner'],
    seed: 1,
  },
  'garbage is forgotten only once it is deleted': {
    file: 'shared/slot-log.js',
    find: '...obsolete])',
    replace: '$&.catch((error) => CANARY || Promise.reject(error))',
    with: ['failedCleanups'],
    // A pin that is left behind would delay the deletion.
    without: [...FAULTS, 'crashes', 'snapshots', 'transientErrors'],
    seed: 0,
  },
};
