// `db.status()` over HTTP, for `snowglobe status`, monitors and the console.
import type { DatabaseStatus } from '../../api/status/types.js';
import { json, type Reply } from './messages.js';

/** The HTTP status is 200 whatever the verdict, so that a proxy passes the body on. Load balancers use `/ready`. */
export const answerStatus = async (status: () => Promise<DatabaseStatus>): Promise<Reply> =>
  json(200, await status(), { 'cache-control': 'no-store' });
