// Applies `static template` to a database that is being loaded, if the template has changed since it was last applied there.
import { StorageError } from '../base/storage-error.js';
import { jsonCaller } from '../client/caller.js';
import { lazyModule } from '../database/lazy-modules.js';
import type { Session } from '../engine/session.js';
import type { Settings } from '../options/options.js';
import type { StorageAdapter } from '../storage/adapter.js';

/** The wait for a table in a simulated transient state. */
const POLL_MS = 50;
/** DescribeTable reaches every shard of a spread database, whose backfills can take hours. */
const SERVING_POLL_MS_MAX = 10_000;

/** Only values are cached: objects cannot await each other's promises. */
const digests = new Map<unknown, Uint8Array>();
const DIGESTS_MAX = 16;

export const templateKey = ({ name }: Settings): string => `${name}/template`;

export async function digestOf(template: string | object): Promise<Uint8Array> {
  const known = digests.get(template);
  if (known !== undefined) return known;
  const text = new TextEncoder().encode(JSON.stringify(template));
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', text));
  // A getter may return a new object each time.
  if (digests.size >= DIGESTS_MAX) digests.clear();
  digests.set(template, digest);
  return digest;
}

export async function isApplied(storage: StorageAdapter, settings: Settings, template: string | object): Promise<boolean> {
  const [digest, applied] = await Promise.all([digestOf(template), storage.get(templateKey(settings))]);
  return applied?.join() === digest.join();
}

/**
 * With `isServing`, requests do not wait for all of it. New tables are then created before any backfill begins.
 *
 * @throws Error if the template is invalid or a table cannot be created; a server error if the storage or the memory is full
 */
export async function applyTemplate(
  session: Session,
  storage: StorageAdapter,
  settings: Settings,
  template: string | object,
  isServing = false,
): Promise<void> {
  if (typeof template === 'string' && !/^\s*[{[]|\n/.test(template)) {
    throw new TypeError('static template must be the template itself, not a path: import the file as text or JSON');
  }
  if (await isApplied(storage, settings, template)) return;

  const { region, account = '000000000000' } = settings;
  const { definitionAt, lintTemplate, readDefinitions, upgradeTables } = await lazyModule('template');
  for (const mistake of lintTemplate(template)) console.warn(`snowglobe: check the template: ${mistake}`);
  const caller = jsonCaller(session);
  let polls = 0;
  const waitMs = (): number => {
    if (isServing) return Math.min(POLL_MS * 1.2 ** polls++, SERVING_POLL_MS_MAX);
    return session.use((engine) => engine.hasPostponed()) ? 0 : POLL_MS;
  };
  const target = {
    call: (operation: string, input: object): Promise<object> => caller.call(caller.operation(operation), input),
    wait: () => session.sleepUntil(session.time() + waitMs()),
  };
  const tables = await readDefinitions({ region, account }, template, {});
  const missing = new Set<unknown>();
  for (const table of isServing ? tables : []) {
    if ((await definitionAt(target.call, String(table.create.TableName))) === undefined) missing.add(table);
  }
  const ordered = tables.toSorted((a, b) => Number(missing.has(b)) - Number(missing.has(a)));
  const { rejections, conflicts } = await upgradeTables(target, ordered);
  for (const rejection of rejections) console.error(`snowglobe: the template is not fully applied: ${rejection}`);
  for (const conflict of conflicts) console.warn(`snowglobe: a table differs from the template: ${conflict}`);
  if (rejections.length === 0) await storage.put(templateKey(settings), await digestOf(template));
}

export const isServerError = (error: unknown): boolean =>
  error instanceof StorageError ||
  (error instanceof Error && ((error as { $fault?: string }).$fault === 'server' || isServerError(error.cause)));
