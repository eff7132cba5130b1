// The safety rules of shipping. patches.mjs describes the format.

export const common = {
  with: ['compactions'],
  without: ['smallHold', 'outages', 'fatalOutages', 'encryption', 'takeovers', 'checkpoints'],
};

export default {
  'garbage collection keeps the unshipped journal': {
    file: 'database/archive/backlog.js',
    find: 'return group > batch',
    replace: '$& || CANARY',
    seed: 0,
  },
};
