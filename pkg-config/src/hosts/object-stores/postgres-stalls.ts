// Ends the sessions of writers that were cut off within a request. The server arms its idle timeout only between requests, and ignores
// `statement_timeout` while it reads from its client, so they would keep their locks until TCP gives up, or for good behind a proxy.
// Ending one is a rollback, which its writer handles like any lost connection.

import { TRANSACTION_MS } from './postgres-settings.js';
import type { Statement } from './postgres-statement.js';

/** Except in an upload, the rest of a request follows within a packet or two. */
const SILENCE_MS = 250;

/**
 * A session is a writer's if it has inserted a slot by a statement that contains `insert`, or if it holds the advisory lock `turn`. That
 * spares the application's own transactions, and the `COPY` of a restore. A transaction has no ID until its slot is uploaded.
 */
export const endStalledWriters =
  (insert: string, turn: Statement): Statement =>
  (bind) =>
    `SELECT pg_terminate_backend(pid)::text FROM pg_stat_activity, LATERAL (SELECT strpos(query, ${bind(insert)}::text) > 0) slot(inserts)
WHERE datname = current_database() AND state = 'active' AND wait_event = 'ClientRead'
AND now() - state_change > CASE WHEN inserts AND backend_xid IS NULL THEN ${TRANSACTION_MS} ELSE ${SILENCE_MS} END * interval '1 ms'
AND (inserts AND backend_xid IS NOT NULL OR pid IN (SELECT pid FROM pg_locks
  WHERE locktype = 'advisory' AND granted AND objsubid = 2 AND (classid::bigint, objid::bigint) = (${turn(bind)})))`;
