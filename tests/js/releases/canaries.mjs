// By deployment, the rules whose removal must fail a history. ../model/patches.mjs describes the format.

const always = (field) => ({
  file: 'database/engine/schema-policy.js',
  find: `${field}:`,
  replace: '$& CANARY ||',
  failsWith: 'schema',
});

const EVERYWHERE = {
  'only the stored version sweeps': {
    file: 'database/engine/schema-version.js',
    find: 'handlePolicy(state, handle, wasCurrent).maySweep',
    replace: '(CANARY && handle.version !== undefined) || $&',
    failsWith: 'loss',
  },
  'the template enables no TTL before the upgrade': always('mayEnableTtl'),
  'a template that lacks a TTL pauses it': {
    file: 'database/engine/template-ttl.js',
    find: 'own.length === 0 ?',
    replace: 'CANARY || $&',
    failsWith: 'loss',
  },
};

const REPAIRS = {
  'an opening without the version does not sweep': {
    file: 'database/engine/schema-policy.js',
    find: 'maySweep: lacksVersion',
    replace: '$& && !CANARY',
    failsWith: 'loss',
  },
  'an opening without the version changes no table': always('mayChangeTables'),
};

const HANDLES = {
  "an owner sweeps by its followers' versions and templates": {
    file: 'hosts/election/follower-schemas.js',
    find: '[...handles, schema]',
    replace: '(CANARY ? handles : $&)',
    failsWith: 'progress',
  },
};

const ATOMIC = {
  'a failed upgrade leaves nothing': {
    file: 'api/upgrade-steps.js',
    find: 'steps.isAtomic ?',
    replace: '!CANARY && $&',
  },
  'another primary key fails the upgrade': {
    file: 'database/template/drift.js',
    find: 'if (found.length > 0)',
    replace: 'if (!CANARY && found.length > 0)',
  },
};

const RESTORES = {
  'the template enables no TTL on a restored table': {
    file: 'database/engine/restore-state.js',
    find: 'engine.ttlChangeableAt(table) === 0',
    replace: '!CANARY && $&',
    failsWith: 'loss',
  },
};

export const CANARIES = {
  directory: { ...EVERYWHERE, ...ATOMIC, ...RESTORES },
  // They run the code of tabs.
  followers: { ...REPAIRS, ...HANDLES },
  tabs: { ...EVERYWHERE, ...ATOMIC },
  shared: { ...EVERYWHERE, ...REPAIRS },
  // On the other hosts, a lower version does not open.
  object: { ...EVERYWHERE, ...ATOMIC, ...REPAIRS, 'a lower version applies no template': always('mayApplyTemplate') },
};
