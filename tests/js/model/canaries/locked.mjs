// The safety rules of a single owner's commit path. patches.mjs describes the format. A canary for a rule in src/database overrides
// the engine's decision; those that cannot are in tests/cluster/database.rs and tests/database_sim.rs.

const DRIVER = 'database/owner/driver.js';
const LOG = 'database/owner/owner-log.js';
const JOURNAL = 'database/owner/journal.js';
const PERSISTENCE = 'database/owner/persistence.js';
const RESPONDER = 'database/engine/responder.js';
const SESSION = 'database/engine/session.js';
const RETRY = 'database/owner/checkpoint-retry.js';

const HEALTH = { with: ['overlappingFaults'] };

export const common = {
  with: ['interruptions', 'manyInterruptions', 'restores', 'crashes', 'outages', 'shortJournal', 'compactions'],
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
  ],
};

export default {
  "an upgrade's writes are private until its root": {
    file: 'api/upgrade-steps.js',
    find: 'return steps.isAtomic',
    replace: '$& && !CANARY',
    with: ['upgrades', 'restarts'],
    failsWith: 'version',
  },
  'an opening waits for the root of its upgrade': {
    file: 'database/owner/upgrade-attempt.js',
    find: 'if (this.isActive) throw error;',
    replace: 'if (CANARY) return; $&',
    with: ['upgrades', 'restarts'],
  },
  'a write that never settles times out': {
    file: 'database/storage/write-deadline.js',
    find: 'this.#timer.add(write); return promise;',
    replace: 'if (!CANARY) $&',
    with: ['lastingFaults'],
    failsWith: 'a promise stays pending',
  },
  'a full storage releases its reserve': {
    file: 'database/owner/reserve.js',
    find: 'async resize(bytes) {',
    replace: '$& if (CANARY && bytes === 0) return 0;',
    with: ['quotas'],
  },
  'obsolete data is deleted by its deadline': {
    file: 'database/owner/cleanup.js',
    find: 'await this.owner.merge();',
    replace: 'if (CANARY) return this.job.close(); $&',
    with: ['longSleeps'],
  },
  'a strict write is acknowledged only when it is stored': {
    file: PERSISTENCE,
    find: 'if (wait === Wait.Nothing',
    replace: "$& || (CANARY && kind === 'write' && wait > 0)",
  },
  'a read overtakes a batch only if it shows stored data': {
    file: PERSISTENCE,
    find: 'if (wait === Wait.Nothing',
    replace: "$& || (CANARY && kind === 'read' && wait > 0)",
  },
  'a response waits for the batch that has its revision': {
    file: DRIVER,
    find: 'whenDone(job = 0) {',
    replace: '$& if (CANARY && job) job = this.#committing ?? job;',
  },
  'during an outage, a response shows only stored data': {
    file: PERSISTENCE,
    find: 'if (wait === Wait.Nothing',
    replace: '$& || (CANARY && wait === Wait.Rejected)',
  },
  'a failed batch is retried before the next one': {
    file: JOURNAL,
    find: 'this.#unstored = batches;',
    replace: 'if (!CANARY) $&',
  },
  'nothing is appended to a value that may be torn': {
    file: JOURNAL,
    find: 'this.#endValue(); throw',
    replace: 'if (!CANARY) $&',
  },
  'close() stores relaxed writes': {
    with: ['relaxed', 'restarts'],
    file: PERSISTENCE,
    find: 'await this.save().catch(async',
    replace: 'if (!CANARY) $&',
  },
  'a checkpoint begins a new journal value': {
    file: JOURNAL,
    find: 'checkpointed !== this.#checkpointed',
    replace: '($& && !CANARY)',
  },
  'nothing is appended to a value that a checkpoint covers': {
    file: JOURNAL,
    find: 'number > this.#checkpointed',
    replace: '($& || CANARY)',
  },
  'segments are stored before their root': {
    file: LOG,
    find: 'this.segments.write(location, value)',
    replace: '(CANARY ? void $&.catch(() => {}) : $&)',
  },
  'garbage is deleted after the root is stored': {
    file: LOG,
    find: 'this.storage.put(key, value)',
    replace: '(CANARY ? $&.catch(() => {}) : $&)',
  },
  'the journal after a retained checkpoint stays': {
    file: LOG,
    find: '?.first ?? 0) <= batch',
    replace: '$& + (CANARY ? 1 : 0)',
  },
  'call order: a copy has all earlier writes': {
    with: ['callOrder'],
    file: 'api/copies.js',
    find: 'session.inOrder(',
    replace: '(CANARY ? { inOrder: (run) => run() } : session).inOrder(',
  },
  'call order: flush() waits for writes that are loading': {
    with: ['callOrder', 'relaxed'],
    file: SESSION,
    find: 'await earlier;',
    replace: 'if (!CANARY) $&',
  },
  'call order: a read that has missed sees no later write': {
    with: ['callOrder'],
    file: RESPONDER,
    find: 'const { reader, id } = execution;',
    replace: `$& if (CANARY && execution.bytes && execution.mayRetry && session.isOpen && !session.register(Register.IsWrite))
      return this.respond(session.runCopy(execution.operation, execution.bytes), { ...execution, mayRetry: false });`,
  },
  'call order: a write that has failed for a read is not executed': {
    with: ['callOrder'],
    file: RESPONDER,
    find: 'const result = (error ?? reader.read(session));',
    replace: `$& if (CANARY && error?.name === 'InternalServerError' && execution.bytes)
      queueMicrotask(() => session.isOpen && session.runCopy(execution.operation, execution.bytes));`,
  },
  'damage: a merge passes a damaged block': {
    with: ['damage'],
    file: 'database/engine/loader.js',
    find: 'this.source.damage(read)',
    // The engine then takes it for a read error, at which a merge stops.
    replace: '(CANARY && round.supply(at, NO_BYTES, true), $&)',
    failsWith: 'compact()',
  },
  'damage: an opening does not wait for a stalled backfill': {
    with: ['damage'],
    file: 'database/template/create.js',
    find: 'if (stall)',
    replace: 'if (stall && !CANARY)',
    failsWith: 'open()',
  },
  'a timer wakes a job that is due': {
    file: 'database/jobs/wakers.js',
    find: 'void job.runIfDue();',
    replace: 'if (!CANARY || job.kind.isUrgent) $&',
    with: ['longSleeps'],
    failsWith: 'the secret of',
  },
  'health: the end of an outage keeps the warning about checkpoints': {
    ...HEALTH,
    file: RETRY,
    find: 'job.fail(job.error, job.failures, 0)',
    replace: 'CANARY ? job.succeed() : $&',
    failsWith: 'status() names no problem',
  },
  'health: a failed checkpoint is retried': {
    ...HEALTH,
    file: RETRY,
    find: '!this.#hasHung &&',
    replace: '!(CANARY && this.job.failures) && $&',
    failsWith: 'status() keeps checkpointFailing',
  },
  'health: an overlong journal makes the retry due': {
    ...HEALTH,
    file: PERSISTENCE,
    find: 'isOverdue: () =>',
    replace: '$& !CANARY &&',
    failsWith: 'status() names no problem',
  },
  'health: a client gets all faults of its owner': {
    ...HEALTH,
    file: 'hosts/remote/faults.js',
    find: 'const error = errorOf(',
    replace: `if (CANARY) {
      const { state, reason = 'failed', message } = arguments[0].storage ?? {};
      faults = message === undefined ? {} : { [{ failing: 'write', unreadable: 'read' }[state]]: { reason, message } };
    } $&`,
    failsWith: '/ready differs',
  },
};
