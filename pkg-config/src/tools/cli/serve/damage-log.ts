// Clients see unreadable storage only as an InternalServerError, which their SDKs retry. The operator needs to know the cause.

/** Returns a handler of internal errors that logs each failed read of a directory once per table and cause. */
export function damageLog(directory: string): (error: { message: string; cause?: unknown }) => void {
  const causesByTable = new Map<string, Set<string>>();
  return ({ message, cause }) => {
    const table = /^Stored data of table (\S+) /.exec(message)?.[1];
    if (table === undefined) return;
    const logged = causesByTable.get(table);
    // The cause of a read is not known any more if another read has succeeded since.
    const reason = cause instanceof Error ? cause.message : undefined;
    if (logged !== undefined && (reason === undefined || logged.has(reason))) return;
    const text = reason ?? 'a block is damaged or missing. Run snowglobe verify to see what is affected';
    causesByTable.set(table, (logged ?? new Set<string>()).add(text));
    console.error(`snowglobe: the table ${table} in ${directory} cannot be read: ${text}`);
  };
}
