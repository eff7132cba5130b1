/** A message may contain a name, such as a tenant's. */
const REMEMBERED_MAX = 1_000;

const loggedInThread = new Set<string>();

/** Logs a warning unless it is in `logged`. */
export function warnOnce(message: string, logged = loggedInThread): void {
  if (logged.has(message) || logged.size >= REMEMBERED_MAX) return;
  logged.add(message);
  console.warn(`snowglobe: ${message}`);
}
