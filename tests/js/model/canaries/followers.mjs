// The safety rules that followers add to those of tabs and of a directory. patches.mjs describes the format.

export default {
  "an owner's own writes are deduplicated": {
    file: 'hosts/followers/backend.js',
    find: '|| this.mayBeUpgrading',
    replace: '$& || CANARY',
    with: ['suspensions'],
    without: ['archive', 'upgrades', 'observers', 'checkpoints', 'outages', 'fatalOutages'],
    seed: 10,
  },
};
