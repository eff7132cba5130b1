/**
 * Whether an error means that the object has no SQLite. Such an object has `kv` and `sql` too, but they throw. Any other error, such as that
 * of an exhausted quota, may end, so no conclusion from it can be cached.
 */
export const meansNoSqlite = (error: unknown): boolean =>
  /only available for SQLite|not backed by SQL|SQL is not enabled/.test(String(error));
