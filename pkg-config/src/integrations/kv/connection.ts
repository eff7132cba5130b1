// Turns the source of a store into a document client.
import { REPLICA_PROBE, type ReplicaProbe } from '../../base/replica-probe.js';
import type { DocumentClient } from '../../database/client/document-client.js';

export interface Connection {
  readonly doc: DocumentClient;
  /** The database, if the store opened it. */
  readonly owned?: { close(): Promise<void> };
}

/** An entry's way to open sources. After a failure, the next call of the store retries. */
export type Opener = (source: unknown, table: string) => Connection | Promise<Connection>;

export const hasMethod = (source: unknown, name: string): boolean => typeof Object(source)[name] === 'function';

export const isClientSource = (source: unknown): boolean => hasMethod(source, 'documentClient') || hasMethod(source, 'query');

/** A function in `wrapNumbers` can make numbers indistinguishable from strings. The result shares the client's middleware. */
function withPlainNumbers(doc: DocumentClient): DocumentClient {
  const { config, middlewareStack } = doc;
  const channel = doc['native']?.['backend'];
  // AWS's document clients share their options with all others of the same client, so these can change later.
  if (!channel) return config ? Object.create(doc, { config: { value: { ...config, translateConfig: {} } } }) : doc;
  if (!hasMethod(config.translateConfig.unmarshallOptions, 'wrapNumbers')) return doc;
  return Object.assign(new (doc.constructor as typeof DocumentClient)(channel, config), { middlewareStack });
}

/** Uses a database or a client that the caller owns. A replica is rejected, because two of them could take the same value. */
export function borrow(source: unknown): Connection | Promise<Connection> {
  if (!isClientSource(source)) throw new TypeError('openKv() expects a database, a document client or a DynamoDBDocument');
  const doc = withPlainNumbers(Object(source).documentClient?.() ?? source);
  const probe: ReplicaProbe | undefined = Object(doc['native']?.['backend'])[REPLICA_PROBE];
  return (
    probe?.().then(
      () => Promise.reject(new TypeError('openKv() cannot use a sync replica')),
      (error) => (error.name === 'TypeError' ? { doc } : Promise.reject(error)),
    ) ?? { doc }
  );
}
