// By deployment, the rules whose removal must break a guarantee. ../../model/patches.mjs describes the format.

const canary = (failsWith, file, find, replace, more) => ({
  failsWith,
  file: `database/archive/${file}.js`,
  find,
  replace,
  ...more,
});

const intact = { without: ['removals', 'copies', 'faults', 'encryption', 'rollouts', 'omissions'] };
const copies = { with: ['copies'], without: ['removals', 'faults', 'encryption', 'rollouts', 'omissions'] };
const removals = { with: ['removals'], without: ['copies', 'faults', 'encryption', 'rollouts', 'omissions'] };
const rollouts = { with: ['rollouts'], without: ['removals', 'copies', 'faults', 'encryption', 'omissions'] };
const omissions = { with: ['omissions'], without: ['removals', 'copies', 'faults', 'encryption', 'rollouts'] };

export const CANARIES = {
  directory: {
    'a lost value is a gap': canary('restorable', 'survey', 'losses: gaps', 'losses: CANARY ? [] : gaps', removals),
    'a replaced history keeps its latest state': canary(
      'retention',
      'retention',
      "hasEnded && ending.kind === 'destroyed'",
      '($&) || (hasEnded && CANARY)',
      intact,
    ),
    'a deleted copy does not expire the archive': {
      patches: [
        {
          file: 'database/archive/histories.js',
          find: '!hasGrown(extent, ending.extent)',
          replace: "$& || (CANARY && ending.kind === 'destroyed')",
        },
        { file: 'database/archive/histories.js', find: "await notes.add('live', {});", replace: '$& if (CANARY) return;' },
      ],
      ...copies,
    },
    'a deleted directory spares its ancestors': canary(
      'retention',
      'histories',
      'heir.ending?.withAncestors',
      '$& || CANARY',
      intact,
    ),
    'a destroyed heir is no copy of a continued history': canary(
      'retention',
      'retention',
      '!heir.isDestroyed',
      '($& || CANARY)',
      intact,
    ),
    'an opening without days keeps the period': canary(
      'retention',
      'period',
      'this.explicit ?? this.backlog.state.days',
      'this.explicit ?? (CANARY ? undefined : this.backlog.state.days)',
      omissions,
    ),
    'another live history is critical': canary('conflict', 'auditor', '!hasEnded[at]', '$& && !CANARY', intact),
    'a successor with a change is a rival': canary(
      'conflict',
      'histories',
      'last.header.isUnchanged === true',
      '($& || CANARY)',
      rollouts,
    ),
    'a start finds an old server that has written': canary(
      'restorable',
      'recent-histories',
      "notes.lastNumber('overlap') < 0));",
      'CANARY || $&',
      rollouts,
    ),
    'a restore does not guess': canary('conflict', 'discovery', 'contenders.length > 1)', '!CANARY && $&', intact),
    'a lost directory does not open': canary('conflict', '', 'obstacles.length > 0', '$& && !CANARY', {
      ...intact,
      file: 'deployments/archive/creation.js',
    }),
    'a copy does not replace a history that has grown': canary(
      'conflict',
      'origin-writer',
      'const extent = predecessor.extent',
      'const extent = CANARY ? await current() : predecessor.extent',
      intact,
    ),
    'a restore ends its source': canary(
      'false alarm',
      'discovery',
      "pointOf('restored', chosen, cut,",
      '$& CANARY ? [] :',
      intact,
    ),
  },
  object: {
    'status() repeats a check that is a day old': canary(
      'false alarm',
      'checks',
      'this.#isOlderThan(DAY_MS)',
      '($& && !CANARY)',
      intact,
    ),
    'a tenant is found by its name': canary('names', 'names', 'names[at] === name', '$& && !CANARY', intact),
    'a name is encrypted': canary('names', 'names', 'bytesOf(name), dataKey', 'bytesOf(name), CANARY ? undefined : dataKey', {
      with: ['encryption'],
      without: ['removals', 'omissions'],
    }),
  },
  spread: {},
};
