// The sync server: checks its options, authenticates messages and dispatches them. See docs/internals/sync.md.

import { bodyBytesMax } from '../../../base/bytes.js';
import { expect, isRecord, rejectUnknown } from '../../../base/checks.js';
import { outsideKvContext } from '../../../base/kv-context.js';
import { MESSAGE_BYTES_MAX, PROTOCOL, type SyncResponse } from '../protocol.js';
import { malformed, RequestError, unauthorized, unavailable } from './errors.js';
import { type FollowedDatabase, Follower } from './follower.js';
import { Log } from './log.js';
import { pull } from './pull.js';
import { push } from './push.js';
import {
  isCount,
  isId,
  readBody,
  readComparison,
  readMessage,
  readOthers,
  readPush,
  readSubscriptions,
  readWriters,
} from './reader.js';
import { type Host, type RuleContext, Rules } from './rules.js';
import { Store } from './store.js';
import { type Partition, plainPartition, tablesOf } from './tables.js';
import { logStream, transactWrite } from './trusted.js';
import type { SyncServer, SyncServerOptions, SyncUser } from './types.js';

type Caller = SyncUser | null | undefined;

/** With what a host needs to send hints. */
export interface InternalServer extends SyncServer {
  /** The ids of a WatchRequest's partitions, authorized or not. @throws RequestError */
  readWatch(text: string, user: Caller): string[];
  mayRead(user: SyncUser, partition: Partition): Promise<boolean>;
  onCommit(handler: (partitions: readonly Partition[]) => unknown): () => void;
}

export function createServer(options: SyncServerOptions, host: Host): InternalServer {
  expect(isRecord(options), 'options', options, 'an object');
  rejectUnknown('option', options, [
    'db',
    'template',
    'authorize',
    'transform',
    'validate',
    'epoch',
    'minVersion',
    'logLength',
  ]);
  const { db, template, authorize, transform, validate, epoch = '', minVersion = 0, logLength = 4096 } = options;
  for (const name of ['query', 'transactGetItems', 'transactWriteItems'] as const) {
    expect(typeof db?.[name] === 'function', `db.${name}`, db?.[name], "a method, as in Snowglobe or the AWS SDK's DynamoDB");
  }
  expect(typeof authorize === 'function', 'authorize', authorize, 'a function');
  expect(transform === undefined || typeof transform === 'function', 'transform', transform, 'a function');
  expect(validate === undefined || typeof validate === 'function', 'validate', validate, 'a function');
  expect(typeof epoch === 'string' && epoch.length <= 256, 'epoch', epoch, 'a string of at most 256 characters');
  expect(isCount(minVersion), 'minVersion', minVersion, 'a non-negative integer');
  expect(isCount(logLength) && logLength > 0, 'logLength', logLength, 'a positive integer');

  const tables = tablesOf(template);
  const listeners = new Set<(partitions: readonly Partition[]) => Promise<unknown>>();
  const log = new Log(new Store(db), logLength, (partitions) => {
    for (const listener of [...listeners]) listener(partitions).catch(report);
  });
  let lastReported: unknown = null;

  /** During an outage, every request has the same error. */
  function report(error: unknown): void {
    const message = Object(error).message ?? error;
    if (message !== lastReported) console.error('Snowglobe sync server:', error);
    lastReported = message;
  }

  const warnings = new Set<string>();
  function warnOnce(message: string): void {
    if (!warnings.has(message)) console.warn('Snowglobe sync server:', message);
    warnings.add(message);
  }

  const context: RuleContext = { options, host, store: log.store, tables, warn: warnOnce, hasRead: false };

  const follower = host.isSnowglobe ? new Follower(db as FollowedDatabase, log, tables, warnOnce) : undefined;
  follower?.start();

  function visibleError(error: unknown): RequestError {
    if (error instanceof RequestError) return error;
    report(error);
    return unavailable(error);
  }

  function checkEnvelope(message: Record<string, unknown>, user: Caller): asserts user is SyncUser {
    const upgrade = (text: string) => new RequestError(426, 'UpgradeRequiredException', text);
    if (isCount(message.protocol) && message.protocol !== PROTOCOL) throw upgrade(`The server requires protocol ${PROTOCOL}`);
    if (message.protocol !== PROTOCOL || !isCount(message.version) || typeof message.user !== 'string' || !isId(message.id))
      throw malformed('A message must have a protocol, version, user and id');
    // The value may be a credential, or a promise that was not awaited.
    if (user && typeof user.id !== 'string')
      report(new TypeError(`The type of user.id is ${typeof user.id}; it must be a string`));
    if (user?.id !== message.user) throw unauthorized();
    if ('pull' in message && message.writers === undefined) throw upgrade('The server requires a later release of Snowglobe');
    if (message.version < minVersion) throw upgrade(`The server requires schema version ${minVersion} or later`);
  }

  async function respond(read: (bytesMax: number) => string | Promise<string>, user: Caller): Promise<[number, string]> {
    let id: string | undefined;
    try {
      const bytesMax = user ? bodyBytesMax : MESSAGE_BYTES_MAX;
      const message = readMessage(await read(bytesMax), bytesMax);
      if (isId(message.id)) id = message.id;
      checkEnvelope(message, user);
      if ('push' in message === 'pull' in message) throw malformed('A message must have either push or pull');
      const rules = new Rules(context, user);
      if ('pull' in message) {
        const [subscriptions, writers] = [readSubscriptions(message.pull, tables), readWriters(message.writers)];
        const bytesMax = Math.min(isCount(message.bytesMax) ? message.bytesMax : MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX);
        const [others, isPartial] = [readOthers(message.others, subscriptions.length, tables), message.isPartial === true];
        const comparison = readComparison(message.compare, tables);
        const input = { epoch, subscriptions, writers, bytesMax, others, isPartial, comparison };
        const result = await pull(log, rules, input, visibleError, follower);
        return [200, `{"id":${JSON.stringify(id)},"pull":${result}}`];
      }
      const result = await push(log, rules, readPush(message.push, tables), visibleError).finally(() => rules.close());
      return [200, JSON.stringify({ id, push: result } satisfies SyncResponse)];
    } catch (error) {
      const { status, name, message } = user ? visibleError(error) : unauthorized();
      return [status, JSON.stringify({ id, error: { name, message } })];
    }
  }

  const onCommit: InternalServer['onCommit'] = (handler) => {
    const listener = async (partitions: readonly Partition[]) => outsideKvContext(handler, partitions);
    listeners.add(listener);
    return () => void listeners.delete(listener);
  };

  return {
    handle: async (text, user) => (await respond(() => text, user))[1],
    async fetch(request, user) {
      const [status, body] = await respond((bytesMax) => readBody(request, bytesMax), user);
      const headers = {
        'content-type': 'application/json',
        'cache-control': 'no-store',
        ...(status === 405 && { allow: 'POST' }),
      };
      return new Response(body, { status, headers });
    },
    transactWrite: (input) => transactWrite(log, tables, input),
    onStream: (event) => logStream(log, tables, event),
    async onGap(gap) {
      expect(typeof gap?.TableName === 'string', 'TableName', gap?.TableName, 'a string');
      expect(typeof db.scan === 'function', 'db.scan', db.scan, 'a method');
      if (tables.has(gap.TableName)) await log.invalidate(gap.TableName);
    },
    onChange(handler) {
      expect(typeof handler === 'function', 'handler', handler, 'a function');
      return onCommit((partitions) => handler(partitions.map(plainPartition)));
    },
    onCommit,
    readWatch(text, user) {
      const message = readMessage(text, MESSAGE_BYTES_MAX);
      checkEnvelope(message, user);
      return readSubscriptions(message.watch, tables).flatMap(({ partition }) => partition?.id ?? []);
    },
    mayRead: async (user, partition) => Boolean(await new Rules(context, user).access(partition)),
  };
}
