// The safety rules that tabs need on OPFS alone. patches.mjs describes the format.

export default {
  'a tab recognizes a file that was created again': {
    file: 'hosts/browser/opfs.js',
    find: '(await this.get(INSTANCE_KEY))?.join()',
    replace: 'CANARY ? undefined : $&',
    with: ['freezes', 'pageCache'],
    without: ['relaxed', 'upgrades', 'checkpoints', 'observers'],
  },
};
