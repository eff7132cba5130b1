// What a history does to the SQLite storage of a waking object, before the database sees it.

const TABLES = "SELECT name, sql FROM sqlite_master WHERE name IN ('snowglobe_values', 'notes')";
const JOURNAL = 'snowglobe/journal/';

/** Local workerd has no bookmarks, so this copies the data. */
export function takeBookmark({ kv, sql }) {
  const withRows = (table) => ({ ...table, rows: [...sql.exec(`SELECT * FROM ${table.name}`).raw()] });
  return { values: [...kv.list()], tables: sql.exec(TABLES).toArray().map(withRows) };
}

export function restoreBookmark({ kv, sql }, { values, tables }) {
  for (const [key] of [...kv.list()]) kv.delete(key);
  for (const { name } of sql.exec(TABLES).toArray()) sql.exec(`DROP TABLE ${name}`);
  for (const [key, value] of values) kv.put(key, value);
  for (const { name, sql: create, rows } of tables) {
    sql.exec(create);
    for (const row of rows) sql.exec(`INSERT INTO ${name} VALUES (${row.map(() => '?')})`, ...row);
  }
}

const epochOf = (key) => key.slice(JOURNAL.length).split('-')[0];

/** Reports the kind of a wake at its first commit: a load takes a new writer epoch. Without a stored journal, it reports nothing. */
export function watchWake({ kv }, report) {
  let [[newest] = []] = [...kv.list({ prefix: JOURNAL, reverse: true, limit: 1 })];
  return (key) => {
    if (newest === undefined || !String(key).startsWith(JOURNAL)) return;
    report(epochOf(key) === epochOf(newest) ? 'a continued engine' : 'a load');
    newest = undefined;
  };
}
