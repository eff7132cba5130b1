// `GET /_snowglobe/live?query=...` of `snowglobe serve`: a live query as server-sent events. Each one has the whole result in DynamoDB JSON.

import { liveOperation } from '../client/live-query.js';
import { fromBase64, toBase64 } from '../codec/base64-json.js';
import type { Snowglobe } from '../database/snowglobe.js';
import type { Authorizer, Denial } from './access.js';
import { type EventSink, json, type Reply, type ServerRequest } from './messages.js';

export const livePath = '/_snowglobe/live';

export type LiveDatabase = Pick<Snowglobe, 'live' | 'httpEndpoint'>;

export function answerLive(database: LiveDatabase, { path }: ServerRequest, authorize: Authorizer): Reply {
  const query = parsed(new URL(path, 'http://local').searchParams.get('query') ?? '');
  if (typeof query !== 'object' || query === null || Array.isArray(query)) {
    return json(400, { message: 'query must be a GetItem, Query or Scan request in JSON, such as {"TableName":"Movie"}' });
  }
  return { subscribe: (sink) => subscribe(database, query, authorize, sink) };
}

/** The policy is evaluated before each event, because conditions can depend on the time, and whenever a policy or a tag may have changed. */
function subscribe(database: LiveDatabase, query: object, authorize: Authorizer, sink: EventSink): () => void {
  const check = { operation: liveOperation(query), input: JSON.stringify(query, toBase64) };
  const fail = ({ name, message }: Denial): void => {
    sink.send(JSON.stringify({ name, message }), 'failed');
    sink.end();
  };
  let queue = Promise.resolve();
  const ifAllowed = (action?: () => void): void => {
    queue = queue
      .then(() => authorize(check))
      .then((denial) => (denial === undefined ? action?.() : fail(denial)))
      .catch(fail);
  };
  const unwatch = database.httpEndpoint().onCatalogChange(ifAllowed);
  const stop = database.live(
    query as { TableName: string },
    (result) => ifAllowed(() => sink.send(JSON.stringify(result, toBase64))),
    (error) => ifAllowed(() => fail(error)),
  );
  return () => {
    unwatch();
    stop();
  };
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text, fromBase64);
  } catch {
    return undefined;
  }
}
