import { jsonCaller } from '../client/caller.js';
import type { Backend } from '../engine/backend.js';
import { tablesWithHeldTtl } from '../engine/restore-state.js';
import { changedPauses, handlePolicy, otherHandles, ownHandle, schemaState } from '../engine/schema-version.js';
import type { Session } from '../engine/session.js';
import { markTemplateTtl, setTemplateTtl } from '../engine/template-ttl.js';
import type { DeclaredTtl } from '../options/options.js';
import type { TableDefinition } from './definition.js';

export const declaredTtlOf = (tables: readonly TableDefinition[]): DeclaredTtl =>
  tables.map(({ create, expiry = '' }) => ({ table: String(create.TableName), attribute: expiry }));

/** Sends UpdateTimeToLive, and records in the same commit batch that a template has. */
export async function enableTtl(backend: Backend, TableName: string, AttributeName: string): Promise<unknown> {
  const caller = jsonCaller(backend);
  const input = { TableName, TimeToLiveSpecification: { Enabled: true, AttributeName } };
  const send = async () => caller.call(caller.operation('UpdateTimeToLive'), input);
  if (backend.session === undefined) {
    const args = [TableName, AttributeName] as const;
    // An owner of an earlier release lacks the method.
    return backend
      .control('database.enableTtl', args, (session) => enableTtl(session, ...args))
      .catch((error: Error) => (error.message.startsWith('Unknown control method') ? send() : Promise.reject(error)));
  }
  // Listeners run after each engine call, before its batch is taken. A shared store may repeat the request on another engine.
  const stop = backend.onChange(() => {
    const { session } = backend;
    // A fork or a shard pauses nothing.
    if (session?.isOpen && session.engine.wantedVersion() !== 0)
      markTemplateTtl(session.engine, ({ table, attribute }) => table === TableName && attribute === AttributeName);
  }, false);
  return send().finally(stop);
}

/** Ends the listener of {@link adoptRestoredTtl}. */
const adoptions = new WeakMap<Session, () => void>();

/** After a restore, the application enables its template's TTL by hand. That counts as the template's, so removing it there pauses it. */
export function adoptRestoredTtl(session: Session): void {
  adoptions.get(session)?.();
  let held = session.use((engine) => {
    const tables = tablesWithHeldTtl(engine);
    const handles = tables.length > 0 ? [ownHandle(engine), ...(otherHandles.get(engine) ?? [])] : [];
    return handles
      .filter((handle) => handlePolicy(schemaState(engine), handle).mayChangeTables)
      .flatMap(({ declaredTtl = [] }) => declaredTtl)
      .filter(({ table, attribute }) => attribute !== '' && tables.includes(table));
  });
  if (held.length === 0) return;
  const stop = session.onChange(() => {
    const enabled = session.isOpen ? held.filter(({ table }) => session.engine.ttlChangeableAt(table)) : [];
    if (enabled.length === 0) return;
    held = held.filter((own) => !enabled.includes(own));
    if (held.length === 0) stop();
    markTemplateTtl(session.engine, (setting) =>
      enabled.some(({ table, attribute }) => table === setting.table && attribute === setting.attribute),
    );
  }, false);
  adoptions.set(session, stop);
}

/** Stores which tables the open templates pause, if that has changed. */
export async function storePauses(backend: Backend): Promise<void> {
  if (backend.session?.isOpen) adoptRestoredTtl(backend.session);
  if (!backend.session?.isOpen || backend.session.use(changedPauses) === undefined) return;
  const stored = backend.control('database.flush', [], async (session) => {
    session.change((engine) => {
      const settings = changedPauses(engine);
      if (settings) setTemplateTtl(engine, settings);
    });
    await session.flush();
  });
  // A full database must still open, and the next opening tries again.
  await stored.catch(() => {});
}
