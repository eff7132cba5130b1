// Compares the tables of a database with those of its reference model. The first word of a failure names the broken guarantee.

export function check(holds, message) {
  if (!holds) throw new Error(message);
}

const sorted = (_, value) =>
  typeof value === 'object' ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;

export function checkEqual(actual, expected, what) {
  const [found, wanted] = [actual, expected].map((value) => JSON.stringify(value, sorted));
  check(found === wanted, `${what} is ${found} instead of ${wanted}`);
}

const byId = (items) => Object.fromEntries(items.map((item) => [item.id, item]));
const definitionOf = (table) => table && { key: table.key, indexes: table.indexes, ttl: table.ttl };

export function checkDefinitions(actual, expected) {
  for (const name of Object.keys({ ...actual, ...expected }))
    checkEqual(definitionOf(actual[name]), definitionOf(expected[name]), `schema: the table ${name}`);
}

/** `actual` is the result of `readAll()`. */
export function checkTables(actual, expected) {
  for (const [name, { items }] of Object.entries(expected)) {
    const found = byId(actual[name]?.items ?? []);
    const lost = Object.keys(items).filter((id) => !(id in found));
    check(lost.length === 0, `loss: ${name} lacks the items ${lost}`);
  }
  checkDefinitions(actual, expected);
  for (const [name, { items, indexed }] of Object.entries(actual)) {
    for (const item of items) {
      check(item.id in expected[name].items, `progress: ${name} still has ${JSON.stringify(item)}`);
      checkEqual(item, expected[name].items[item.id], `contents: an item of ${name}`);
    }
    for (const entries of indexed) checkEqual(byId(entries), byId(items), `contents: an index of ${name}`);
  }
}
