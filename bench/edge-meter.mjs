// Counts what Cloudflare bills for SQLite-backed Durable Objects. SQL cursors report their rows. The key-value and alarm methods do not,
// so they count as workerd counts the same statements on a table without rowids: a missing key reads no row, and a deletion reads its row.

/** The totals of all objects in the isolate. */
export const usage = { rowsRead: 0, rowsWritten: 0, alarms: 0, wakes: 0 };

function noteRead(value) {
  if (value === undefined) return;
  usage.rowsRead += 1;
}

const noteWrite = () => {
  usage.rowsWritten += 1;
};

const COUNTERS = {
  get: noteRead,
  getAlarm: noteRead,
  list: (values) => values.forEach(noteRead),
  put: noteWrite,
  delete(wasStored) {
    usage.rowsRead += Number(wasStored);
    noteWrite();
  },
  setAlarm: noteWrite,
  deleteAlarm: noteWrite,
  exec(cursor) {
    const { rowsRead, rowsWritten, toArray } = cursor;
    usage.rowsRead += rowsRead;
    usage.rowsWritten += rowsWritten;
    // A cursor reads its later rows on demand.
    cursor.toArray = () => {
      const rows = toArray.call(cursor);
      usage.rowsRead += cursor.rowsRead - rowsRead;
      return rows;
    };
  },
};

function countCalls(target) {
  for (const [name, count] of Object.entries(COUNTERS)) {
    const method = target[name]?.bind(target);
    if (method === undefined) continue;
    const counted = (result) => {
      count(result);
      return result;
    };
    target[name] = (...args) => {
      if (Array.isArray(args[0]) || (name === 'put' && args.length === 1)) throw new Error('The meter counts single keys only');
      const result = method(...args);
      return result instanceof Promise ? result.then(counted) : counted(name === 'list' ? new Map(result) : result);
    };
  }
  return target;
}

/** Adds all later use of a `ctx.storage` to {@link usage}. */
export function meter(storage) {
  // Each access to these properties may return a new object.
  for (const api of ['kv', 'sql']) Object.defineProperty(storage, api, { value: countCalls(storage[api]) });
  const transaction = storage.transaction.bind(storage);
  storage.transaction = (closure) => transaction((inner) => closure(countCalls(inner)));
  countCalls(storage);
}
