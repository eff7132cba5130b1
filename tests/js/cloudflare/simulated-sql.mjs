// The statements of the package's SQL table. The table and its rows are among an object's values, under keys that its key-value API hides, so
// they share its commits, bookmarks and size.

const TABLE_KEY = 'sql:';
export const isSql = (key) => key.startsWith(TABLE_KEY);
const rowKey = (id, key) => `${TABLE_KEY}${id} ${key}`;

/** The rowid and the key of each row. */
export const rowsOf = (values) =>
  [...values.keys()].flatMap((name) => {
    const [, id, key] = /^sql:(\d+) (.*)/s.exec(name) ?? [];
    return id === undefined ? [] : [{ id: Number(id), key }];
  });

export function dropTable(values) {
  for (const key of values.keys()) if (isSql(key)) values.delete(key);
}

function select(values, id, key) {
  const value = values.get(rowKey(id, key));
  return value === undefined ? [] : [{ value: new Uint8Array(value).buffer }];
}

const selectRange = (values, start, length, id, key) =>
  select(values, id, key).map(({ value }) => ({ value: value.slice(start - 1, start - 1 + length) }));

function upsert(values, id, key, value) {
  const [name, prefix] = [rowKey(id, key), rowKey(id, '')];
  for (const other of values.keys()) if (other.startsWith(prefix) && other !== name) return false;
  values.set(name, new Uint8Array(value));
  return true;
}

/** The start of each statement, the name of its storage call, and its effect. That returns the rows, or whether it has written one. */
const STATEMENTS = [
  ['CREATE TABLE IF NOT EXISTS', 'put', (values) => Boolean(values.set(TABLE_KEY, new Uint8Array(0)))],
  ['SELECT key', 'list', (values, from, to) => rowsOf(values).filter(({ id }) => from <= id && id < to)],
  ['SELECT value', 'get', select],
  ['SELECT substr', 'get', selectRange],
  ['DELETE', 'delete', (values, id, key) => values.delete(rowKey(id, key))],
  ['INSERT', 'put', upsert],
];

/** `call` runs a storage call, with the value that it writes. */
export function execute(query, bindings, call) {
  const [start, name, run] = STATEMENTS.find(([start]) => query.startsWith(start));
  const work = ({ values }) => {
    if (!values.has(TABLE_KEY) && !start.startsWith('CREATE')) throw new Error('no such table: snowglobe_values: SQLITE_ERROR');
    return run(values, ...bindings);
  };
  const result = call(name, work, name === 'put' ? bindings[2] : undefined);
  return { toArray: () => (Array.isArray(result) ? result : []), rowsWritten: Number(result === true) };
}
