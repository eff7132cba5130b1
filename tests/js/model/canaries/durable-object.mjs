// The safety rules of a `SnowglobeObject`. patches.mjs describes the format.

export default {
  'an alarm is stored with each stream record': {
    file: 'integrations/cloudflare/object/stream-trigger.js',
    find: 'this.#alarm.require(Date.now() + RECOVERY_MS);',
    replace: 'if (!CANARY) $&',
  },
  'an alarm run sets the alarm for the next expiry': {
    file: 'integrations/cloudflare/object/maintenance.js',
    find: 'return Math.min(Math.max(this.#deadline, this.#notBefore),',
    replace: 'if (CANARY) return NEVER; $&',
  },
  'onAlarm() is retried after it has failed': {
    file: 'integrations/cloudflare/object/alarm.js',
    find: 'await this.#store(next);',
    replace: 'await this.#store(CANARY ? undefined : next);',
    with: ['alarms'],
  },
  'an engine is dropped when its latest write was rolled back': {
    file: 'hosts/durable-object/guarded-storage.js',
    find: 'this.#epoch === this.#intactEpoch',
    replace: 'CANARY || $&',
    with: ['rollbacks'],
  },
  'onStream() gets only committed records': {
    file: 'integrations/cloudflare/object/stream-trigger.js',
    find: '(await outsideTransactions(this.#storage, isCommitted))',
    replace: 'CANARY || $&',
    with: ['rollbacks'],
  },
  'connect() does not retry a write without a token': {
    file: 'integrations/cloudflare/client/channel.js',
    find: "isRead(operation, request) ? 'read' : 'none'",
    replace: "CANARY ? 'read' : $&",
    with: ['lostMessages'],
  },
  'a kept engine continues only if the journal is unchanged': {
    file: 'hosts/durable-object/kept-engine.js',
    find: '!found.hasSameJournal(kept)',
    replace: '!CANARY && $&',
    with: ['keptEngines'],
  },
  'a kept engine continues only if the roots are unchanged': {
    file: 'hosts/durable-object/kept-engine.js',
    find: 'found.hasSameRoots(kept)',
    replace: '(CANARY || $&)',
    with: ['keptEngines'],
  },
  'a wake compares contents, not only keys and lengths': {
    file: 'hosts/durable-object/fingerprint.js',
    find: 'a.head[at] !== b.head[at]',
    replace: '!CANARY && $&',
    with: ['keptEngines'],
  },
  'the alarm wakes a job that is due': {
    file: 'integrations/cloudflare/object/alarm-waker.js',
    find: 'waitMs === NEVER ?',
    replace: '(CANARY && kind.slackMs) || $&',
    with: ['longSleeps'],
    failsWith: 'the secret of',
  },
};
