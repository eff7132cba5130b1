// Generates the releases of an application, as plain data.
//
// A release is `{ version, tables, steps }`. `tables` is its template: by name, `{ key, indexes, ttl, droppedTtl }`. The key of a table or an index is a
// position in `KEYS`, which each redefinition raises. `steps` has the steps of its `upgrade`, including those of all earlier releases.
// `droppedTtl` is the attribute of a TTL that has left the template without a step, and may still be set.

/** Every item has all these attributes, so it fits every definition. */
export const KEYS = ['k0', 'k1', 'k2'];
export const TTL_ATTRIBUTES = ['expires', 'until'];
/** A history advances by ticks. One is longer than every backoff, and than the interval that UpdateTimeToLive demands. */
export const TICK_SECONDS = 7 * 3_600;

const canRedefine = (key) => key < KEYS.length - 1;
const newTable = (ttl) => ({ key: 0, indexes: { First: 0 }, ttl });

/** Each edits the template and returns its steps, or returns undefined if it does not apply to the table. */
const CHANGES = {
  addTable({ tables, suffix, random }) {
    tables[`Added${suffix}`] = newTable(random.pick([undefined, ...TTL_ATTRIBUTES]));
    return [];
  },
  removeTable({ tables, name }) {
    if (Object.keys(tables).length <= 2) return undefined;
    delete tables[name];
    return [{ kind: 'removeTable' }];
  },
  redefineTable: ({ table }) => (canRedefine(table.key) ? [{ kind: 'redefineTable', key: ++table.key }] : undefined),
  moveTable({ tables, table, name, suffix }) {
    const [to, key] = [`Moved${suffix}`, (table.key + 1) % KEYS.length];
    tables[to] = { ...table, key };
    delete tables[name];
    return [{ kind: 'moveTable', to, key }];
  },
  addIndex({ table, suffix }) {
    table.indexes[`Index${suffix}`] = 0;
    return [];
  },
  removeIndex({ table, index }) {
    if (index === undefined) return undefined;
    delete table.indexes[index];
    return [{ kind: 'removeIndex', index }];
  },
  redefineIndex: ({ table: { indexes }, index }) =>
    canRedefine(indexes[index]) ? [{ kind: 'redefineIndex', index, key: ++indexes[index] }] : undefined,
  addTtl({ table, random }) {
    if (table.ttl !== undefined) return undefined;
    table.ttl = random.pick(TTL_ATTRIBUTES);
    const [attribute, steps] = [table.droppedTtl, random.pick([[], [{ kind: 'exempt' }]])];
    table.droppedTtl = undefined;
    return attribute === undefined || attribute === table.ttl ? steps : [{ kind: 'removeTtl', attribute }, ...steps];
  },
  dropTtl({ table }) {
    if (table.ttl === undefined) return undefined;
    Object.assign(table, { ttl: undefined, droppedTtl: table.ttl });
    return [];
  },
  removeTtl({ table }) {
    const attribute = table.ttl;
    table.ttl = undefined;
    return attribute && [{ kind: 'removeTtl', attribute }];
  },
  redefineTtl({ table }) {
    const attribute = table.ttl;
    table.ttl &&= TTL_ATTRIBUTES.find((other) => other !== attribute);
    return attribute && [{ kind: 'removeTtl', attribute }];
  },
  rewrite: ({ suffix }) => [{ kind: 'rewrite', mark: `rewritten${suffix}` }],
  extend: ({ suffix, random }) => [{ kind: 'extend', mark: `extended${suffix}`, seconds: random.pick([3, 30]) * TICK_SECONDS }],
  exempt: () => [{ kind: 'exempt' }],
};
const WEIGHTED_CHANGES = [...Object.keys(CHANGES), 'addTtl', 'addTtl', 'addTtl', 'dropTtl', 'dropTtl', 'extend'];

function nextRelease(previous, number, random) {
  const tables = structuredClone(previous.tables);
  const version = previous.version + 1;
  // Such a release often keeps its version, so a rollback alternates two templates on one database.
  const changes = random.below(4) === 0 ? ['addTable', 'addIndex', 'addTtl', 'dropTtl', 'dropTtl'] : WEIGHTED_CHANGES;
  const added = Object.entries(tables).flatMap(([name, table], at) => {
    const context = { tables, table, name, random, suffix: `${number}_${at}`, index: random.pick(Object.keys(table.indexes)) };
    const steps = CHANGES[random.pick(changes)](context) ?? [];
    return steps.map((step) => ({ ...step, table: name, version }));
  });
  // Additions need no new version.
  return { version: added.length > 0 ? version : previous.version, tables, steps: [...previous.steps, ...added] };
}

/** The guide's recipe after a faulty release: keep the template and all steps, and repeat the last ones under a higher version. */
function correctionOf({ version, tables, steps }) {
  const repeated = steps.filter((step) => step.version === version).map((step) => ({ ...step, version: version + 1 }));
  return { version: version + 1, tables, steps: [...steps, ...repeated] };
}

export function generateReleases(random) {
  const tables = { Sessions: newTable('expires'), Invitations: newTable(), Notes: newTable(random.pick([undefined, 'until'])) };
  const releases = [{ version: 1, tables, steps: [] }];
  for (const count = 4 + random.below(3); releases.length < count;) {
    const previous = releases.at(-1);
    const isCorrection = previous.version > 1 && random.below(8) === 0;
    releases.push(isCorrection ? correctionOf(previous) : nextRelease(previous, releases.length + 1, random));
  }
  return releases;
}
