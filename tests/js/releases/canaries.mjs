// By deployment, the rules whose removal must lose an item. ../model/patches.mjs describes the format.

const always = (field) => ({
  file: 'database/engine/schema-policy.js',
  find: `${field}:`,
  replace: '$& CANARY ||',
  failsWith: 'loss',
});

const EVERYWHERE = {
  'only the stored version sweeps': always('maySweep'),
  'the template enables no TTL before the upgrade': always('mayEnableTtl'),
};

export const CANARIES = {
  directory: EVERYWHERE,
  tabs: EVERYWHERE,
  shared: EVERYWHERE,
  // On the other hosts, a lower version does not open.
  object: { ...EVERYWHERE, 'a lower version applies no template': always('mayApplyTemplate') },
};
