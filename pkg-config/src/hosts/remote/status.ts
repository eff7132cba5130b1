// The status that an owner sends to its clients.
import { isCore } from '../../base/edition.js';
import type { ClusterDescription } from '../../base/types/cluster.js';
import type { Backend } from '../../database/engine/backend.js';
import type { Status } from './protocol.js';

/** The status of a database, without the fields that are unchanged since `previous`. It does not advance time, which would be a change. */
export function statusOf(backend: Backend, previous?: Status): Status {
  const { recordCount, eventCount } = backend;
  const catalogVersion = backend.use((state) => state.catalogVersion());
  const hasEvents = eventCount !== previous?.eventCount;
  const isRedefined = catalogVersion !== previous?.catalogVersion;
  return {
    aheadMs: backend.time() - Date.now(),
    recordCount,
    eventCount,
    catalogVersion,
    ...((isRedefined || recordCount !== previous?.recordCount) && { feeds: backend.feeds() }),
    ...(isCore && { isCore: true }),
    ...(!isCore && hasEvents && { events: backend.eventLog(previous?.eventCount ?? 0) }),
    ...(!isCore && (isRedefined || hasEvents) && { cluster: backend.use((state) => state.describe()) as ClusterDescription }),
  };
}

export const isCurrent = (status: Status, backend: Backend): boolean =>
  status.recordCount === backend.recordCount &&
  status.eventCount === backend.eventCount &&
  status.catalogVersion === backend.use((state) => state.catalogVersion());
