// Turns the source of a store into a document client.
import { REPLICA_PROBE, type ReplicaProbe } from '../base/replica-probe.js';
import type { DocumentClient } from '../database/client/document-client.js';
import { withoutResending } from './sdk-writes.js';

export interface Connection {
  readonly doc: DocumentClient;
  /** The database, if the store opened it. */
  readonly owned?: { close(): Promise<void> };
}

/** An entry's way to open sources. After a failure, the next call of the store retries. */
export type Opener = (source: unknown, table: string) => Connection | Promise<Connection>;

export const hasMethod = (source: unknown, name: string): boolean => typeof Object(source)[name] === 'function';

/** `prepare()` reveals D1, which has `query()` too, and an RPC stub, which appears to have every method. */
export const isClientSource = (source: unknown): boolean =>
  !hasMethod(source, 'prepare') && (hasMethod(source, 'documentClient') || hasMethod(source, 'query'));

const clientOf = (source: unknown) =>
  (source as { documentClient?(): DocumentClient }).documentClient?.() ?? (source as DocumentClient);

/** Identifies the database of a source. AWS's document clients share the configuration of their client. */
export function clientAddress(source: unknown): readonly unknown[] {
  if (!isClientSource(source)) return [{}];
  const doc = clientOf(source);
  const channel = doc['native']?.['backend'];
  return Object(channel).databaseAddress ?? [channel ?? doc.config ?? doc];
}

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
  if (!isClientSource(source)) throw new TypeError('openKv() expects a database, a KvObject connection or a DynamoDBDocument');
  const given = clientOf(source);
  // Its methods return requests that nothing has sent.
  if (!given['native'] && hasMethod(Object(given).service, 'makeRequest'))
    throw new TypeError('openKv() expects a DynamoDBDocument of version 3 of the AWS SDK, not a DocumentClient of version 2');
  const plain = withPlainNumbers(given);
  const doc = !given['native'] && hasMethod(given.config, 'maxAttempts') ? withoutResending(plain) : plain;
  const probe: ReplicaProbe | undefined = Object(doc['native']?.['backend'])[REPLICA_PROBE];
  return (
    probe?.().then(
      () => {
        throw new TypeError('openKv() cannot use a sync replica');
      },
      (error) => {
        if (error.name !== 'TypeError') throw error;
        return { doc };
      },
    ) ?? { doc }
  );
}
