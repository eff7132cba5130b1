// The safety rules of the tabs' commit path and life cycle. patches.mjs describes the format.

const FENCE = 'hosts/browser/indexeddb-fence.js';
const FRAME = 'hosts/browser/indexeddb-frame.js';
const TAB = 'hosts/election/participant.js';
const FAILOVERS = {
  with: ['freezes', 'pageCache', 'crashes', 'webLocks'],
  without: ['relaxed', 'upgrades', 'checkpoints', 'observers'],
};
const STALE_LEADERS = {
  with: ['staleLeaders', 'webLocks'],
  without: [...FAILOVERS.without, 'encryption', 'smallCache', 'shortJournal'],
};
const NETWORK_KILLS = {
  with: ['networkKills', 'onlyPages', 'webLocks'],
  without: ['relaxed', 'upgrades', 'checkpoints', 'manyItems', 'outages', 'fatalOutages', 'encryption'],
};
const HANDOVERS = { ...STALE_LEADERS, with: ['handovers', 'webLocks'] };
const STALLS = { ...STALE_LEADERS, with: ['stalls', 'webLocks'] };

export default {
  'health: a leader without a lock clears the warning that it has inherited': {
    file: 'database/owner/persistence.js',
    find: 'this.#log.fencing.term === undefined',
    replace: '!CANARY && $&',
    with: ['overlappingFaults'],
    without: ['webLocks'],
    failsWith: 'status() keeps checkpointFailing',
  },
  "the guard aborts a former leader's write": {
    file: FENCE,
    find: 'entries.add(MARK, this.#key(LOST, slot))',
    replace: "entries[CANARY ? 'put' : 'add'](MARK, this.#key(LOST, slot))",
    ...FAILOVERS,
  },
  'a write is committed explicitly only where its guard can still abort it': {
    file: FENCE,
    find: "if (this.#rule === 'any' ||",
    replace: '$& CANARY ||',
    ...FAILOVERS,
  },
  'a response from memory needs a lease': {
    file: 'hosts/remote/failover.js',
    find: 'ownership.whenConfirmed()',
    replace: 'CANARY ? undefined : $&',
    ...FAILOVERS,
  },
  'data is written with strict durability': {
    file: FENCE,
    find: "durability: 'strict'",
    replace: "durability: CANARY ? 'relaxed' : 'strict'",
    ...FAILOVERS,
  },
  'a resent request is looked up in the deduplication cache': {
    file: 'hosts/remote/server.js',
    find: 'client, number, acknowledged, isRetry } :',
    replace: 'client, number, acknowledged, isRetry: isRetry && !CANARY } :',
    ...FAILOVERS,
  },
  'a cached response is kept until its client has it': {
    file: 'hosts/remote/client.js',
    find: 'acknowledged: oldest - 1',
    replace: 'acknowledged: (CANARY ? number : oldest) - 1',
    ...FAILOVERS,
  },
  'a former leader resends its own write only if nothing was stored': {
    file: 'hosts/remote/failover.js',
    find: '!error.mayHaveWritten ||',
    replace: 'CANARY || $&',
    with: ['freezes', 'pageCache', 'lostConnections'],
    without: ['relaxed', 'upgrades', 'webLocks'],
  },
  'a forced close is followed by an ownership check': {
    file: 'hosts/browser/indexeddb-connection.js',
    find: 'connection.onclose =',
    replace: '$& CANARY ? null :',
    with: ['idleClearing', 'webLocks'],
    without: FAILOVERS.without,
  },
  'a deletion is committed before it is announced': {
    file: 'hosts/browser/tabs/deletion.js',
    find: 'async function commit(database, timeoutMs) {',
    replace: '$& if (CANARY) return false;',
    ...FAILOVERS,
  },
  "an upgrade's target is stored with its first change": {
    file: 'api/upgrade-steps.js',
    find: 'if (isUnchanged)',
    replace: 'if (isUnchanged || CANARY)',
    with: ['upgrades'],
    without: ['relaxed', 'outages', 'fatalOutages'],
  },
  'a write needs a lease': {
    file: FENCE,
    find: '!this.#hasLease(WRITE_LEASE_MS)',
    replace: '$& && !CANARY',
    ...STALE_LEADERS,
  },
  "a worker's response lease is short": {
    file: FENCE,
    find: 'isPage() && hostLocks() !== undefined',
    replace: 'CANARY || $&',
    ...STALE_LEADERS,
  },
  'a new connection reads before it writes': {
    file: FENCE,
    find: 'transaction.db !== this.#database',
    replace: '$& && !CANARY',
    ...STALE_LEADERS,
  },
  'a page that has lost IndexedDB opens it through an iframe': {
    file: FRAME,
    find: '!isPage() ||',
    replace: 'CANARY || $&',
    ...NETWORK_KILLS,
  },
  "an iframe's errors are copied into the page's realm": {
    file: FRAME,
    find: 'error instanceof Error',
    replace: 'CANARY || $&',
    ...NETWORK_KILLS,
  },
  'the transactions of a removed iframe are retried': {
    file: FRAME,
    find: 'reject(this.#error)',
    replace: 'CANARY || $&',
    ...NETWORK_KILLS,
  },
  'followers get new links after the network process has ended': {
    file: TAB,
    find: 'void this.#reconnectFollowers(term)',
    replace: 'CANARY || $&',
    ...NETWORK_KILLS,
  },
  'a leader without IndexedDB resigns for a tab that can store': {
    file: TAB,
    find: 'if (this.#shouldResign)',
    replace: 'if (this.#shouldResign && !CANARY)',
    ...HANDOVERS,
  },
  'a follower without IndexedDB does not offer to lead': {
    file: TAB,
    find: 'this.#site.direct?.isDeleted(instance)',
    replace: '(CANARY ? false : $&)',
    ...HANDOVERS,
  },
  'a takeover that IndexedDB blocks fails the requests': {
    file: TAB,
    find: 'return this.#stall(failure)',
    replace: 'return CANARY || this.#stall(failure)',
    ...STALLS,
  },
  'a candidate whose claim times out notifies the other tabs': {
    file: TAB,
    find: "message['kind'] === 'busy'",
    replace: '$& && !CANARY',
    with: ['stalls'],
    without: [...STALLS.without, 'webLocks'],
  },
  'a deletion stops at its timeout': {
    file: 'hosts/browser/tabs/deletion.js',
    find: 'return isWiped ?',
    replace: 'return CANARY || isWiped ?',
    ...STALLS,
  },
};
