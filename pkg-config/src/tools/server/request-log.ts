// `/_snowglobe/requests` of `snowglobe serve`: GET reads the request log, and DELETE closes the reader.

import type { ClusterDescription } from '../../base/types/cluster.js';
import type { Metrics } from '../../emulator/metrics/metrics.js';
import type { LoggedRequest } from '../../emulator/metrics/request-log.js';
import { type Authorizer, allowAll } from './access.js';
import { type BodyReply, json, type ServerRequest } from './messages.js';

export const requestsPath = '/_snowglobe/requests';

const DENIED = 'AccessDeniedException';

/** The database whose log is served. */
interface LoggedDatabase {
  readonly metrics: Metrics;
  describe(): unknown;
}

export async function answerRequests(
  database: LoggedDatabase,
  { method, path }: ServerRequest,
  authorize: Authorizer,
): Promise<BodyReply> {
  if (method !== 'GET' && method !== 'DELETE') return json(405, { message: `${requestsPath} requires GET or DELETE` });
  const { metrics } = database;
  const cursor = new URL(path, 'http://local').searchParams.get('cursor') ?? undefined;
  try {
    if (method === 'DELETE') {
      await metrics.closeRequests(cursor ?? '');
      return json(200, {});
    }
    const page = await metrics.requests(cursor);
    const requests = authorize === allowAll ? page.requests : await permitted(page.requests, database, authorize);
    return json(200, { ...page, requests }, { 'cache-control': 'no-store' });
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return json(400, { message: error.message });
  }
}

/** An entry reveals keys and values, so the caller must be allowed to scan every table and index that it names. */
async function permitted(
  requests: readonly LoggedRequest[],
  database: LoggedDatabase,
  authorize: Authorizer,
): Promise<LoggedRequest[]> {
  const decisions = new Map<string, Promise<string | undefined>>();
  /** The name of the error that an operation would return. */
  const errorOf = (operation: string, request: object): Promise<string | undefined> => {
    const input = JSON.stringify(request);
    const decision = decisions.get(operation + input) ?? authorize({ operation, input }).then((denial) => denial?.name);
    decisions.set(operation + input, decision);
    return decision;
  };
  const mayScan = async (TableName: string, IndexName?: string): Promise<boolean> => {
    const error = await errorOf('Scan', { TableName });
    if (error === undefined) return IndexName === undefined || (await errorOf('Scan', { TableName, IndexName })) !== DENIED;
    // A table that does not exist has no policy, so only its account may know about it.
    return error !== DENIED && (await errorOf('ListTables', {})) === undefined;
  };
  const mayScanAll = async (tables: readonly { table: string; index?: string | undefined }[]): Promise<boolean> => {
    for (const { table, index } of tables) if (!(await mayScan(table, index))) return false;
    return true;
  };
  let mayScanEveryTable: boolean | undefined;
  const visible: LoggedRequest[] = [];
  for (const request of requests) {
    const { tables, error } = request;
    if (tables.length > 0) {
      if (!tables.some(({ isPolicyLost }) => isPolicyLost) && (await mayScanAll(tables))) visible.push(request);
    } else if ((await errorOf('ListTables', {})) === undefined) {
      // An invalid statement or transaction names no table, but its text and its error can quote the values of any.
      mayScanEveryTable ??= await mayScanAll((database.describe() as ClusterDescription).partitions);
      const { placeholders: _, ...rest } = request;
      const redacted = { ...rest, expressions: {}, ...(error && { error: { ...error, message: '' } }) };
      visible.push(mayScanEveryTable ? request : redacted);
    }
  }
  return visible;
}
