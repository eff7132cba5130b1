// The safety rules of shipping. patches.mjs describes the format.

export const common = {
  with: ['compactions'],
  without: ['smallHold', 'outages', 'fatalOutages', 'encryption', 'takeovers', 'checkpoints'],
};

export default {
  'the date follows a corrected clock': {
    file: 'base/clock.js',
    find: 'this.isReal && !isFakeDate()',
    replace: '$& && !CANARY',
    with: ['clockChanges'],
  },
  'the log records backward steps of the clock': {
    file: 'database/archive/headers.js',
    find: 'change.time < Math.max(last, from)',
    replace: '$& && !CANARY',
    with: ['clockChanges'],
  },
  'garbage collection keeps the unshipped journal': {
    file: 'database/archive/backlog.js',
    find: 'return group > batch',
    replace: '$& || CANARY',
  },
};
