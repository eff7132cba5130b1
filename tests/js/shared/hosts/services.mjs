// What the storage adapters are built on, over a connection of object-store.mjs. Nothing here opens a socket.

import { gzipSync } from 'node:zlib';
import { host } from '../../model/host.mjs';
import { WriterQueue } from './writer-queue.mjs';

function raise(message) {
  throw new Error(message);
}

const bodyOf = (bytes) => ({ arrayBuffer: async () => new Uint8Array(bytes).buffer });

/** R2, "Error codes"; Workers, "Errors and exceptions". */
const R2_ERRORS = [
  'We encountered an internal error. Please try again. (10001)',
  'The service is temporarily unavailable. (10043)',
  'The client has disconnected. (10054)',
  'Network connection lost.',
];

export function r2Binding({ store, call }) {
  const { values, writtenAt, random } = store;
  const send = (method, key, apply) =>
    call({ service: 'r2', method, key, isWrite: ['put', 'delete'].includes(method) }, apply, () =>
      raise(random.pick(R2_ERRORS)),
    );
  return {
    head: (key) => send('head', key, () => (values.has(key) ? { size: values.get(key).length } : null)),
    get: (key, { range } = {}) =>
      send('get', key, () => {
        const value = values.get(key);
        if (value === undefined) return null;
        if (range?.offset >= value.length) raise('get: The requested range is not satisfiable (10039)');
        return bodyOf(range ? value.subarray(range.offset, range.offset + range.length) : value);
      }),
    put(key, value, { onlyIf } = {}) {
      const copy = new Uint8Array(value);
      return send('put', key, () => {
        const isRejected = onlyIf?.etagDoesNotMatch === '*' && values.has(key);
        // R2, "Error codes": one write per second to a key. Whether a rejected conditional write counts is not documented, so here it does.
        const isLimited = host.elapsed - writtenAt.get(key) < 1_000;
        if (isLimited) raise('put: Reduce your concurrent request rate for the same object. (10058)');
        return isRejected ? null : store.set(key, copy) && { key };
      });
    },
    delete: (keys) => send('delete', String(keys), () => void [keys].flat().map((key) => store.set(key))),
    list: ({ prefix, cursor: after = '' }) =>
      send('list', prefix, () => {
        const { keys, cursor } = store.page(prefix, after);
        return { objects: keys.map((key) => ({ key })), truncated: cursor !== undefined, cursor };
      }),
  };
}

export const S3_URL = 'https://bucket.invalid';

const response = (status, body = '') => ({ status, ok: status < 300, ...bodyOf(Buffer.from(body)) });
const s3Error = (status, code) => response(status, `<Error><Code>${code}</Code></Error>`);

const deletedKeys = (body) =>
  Buffer.from(body)
    .toString()
    .match(/(?<=<Key>)[^<]+/g);

/** The `fetch` of an S3Storage. */
export function s3Fetch({ store, call }, { isDirectoryBucket = false } = {}) {
  const { values, random } = store;
  const list = (query) => {
    const prefix = query.get('prefix');
    // S3, "ListObjectsV2".
    if (isDirectoryBucket && !prefix.endsWith('/')) return s3Error(400, 'InvalidRequest');
    const { keys, cursor } = store.page(prefix, query.get('continuation-token') ?? '');
    const token = cursor === undefined ? '' : `<NextContinuationToken>${cursor}</NextContinuationToken>`;
    const contents = keys.map((key) => `<Contents><Key>${key}</Key></Contents>`).join('');
    return response(200, `<ListBucketResult><IsTruncated>${token !== ''}</IsTruncated>${token}${contents}</ListBucketResult>`);
  };
  const get = (value, range) => {
    if (value === undefined) return s3Error(404, 'NoSuchKey');
    if (range === undefined) return response(200, value);
    const [first, last] = range.match(/\d+/g).map(Number);
    return first < value.length ? response(206, value.subarray(first, last + 1)) : s3Error(416, 'InvalidRange');
  };
  // S3, "DeleteObjects": a checksum is required. The trailer of gzip has the same one.
  const deleteObjects = (body, checksum) => {
    if (checksum !== gzipSync(body).subarray(-8, -4).reverse().toString('base64')) return s3Error(400, 'InvalidRequest');
    for (const key of deletedKeys(body)) store.set(key);
    return response(200, '<DeleteResult></DeleteResult>');
  };
  return (url, { method, headers = {}, body }) => {
    const { pathname, searchParams } = new URL(url);
    const [key, value, isConditional] = [pathname.slice(1), body && new Uint8Array(body), headers['if-none-match'] === '*'];
    const apply = () => {
      if (method === 'POST') return deleteObjects(value, headers['x-amz-checksum-crc32']);
      if (method === 'GET') return key === '' ? list(searchParams) : get(values.get(key), headers.range);
      return isConditional && values.has(key) ? s3Error(412, 'PreconditionFailed') : store.set(key, value) && response(200);
    };
    const fail = (fate) => {
      // S3, "Error responses".
      const responses = [undefined, s3Error(500, 'InternalError'), s3Error(503, 'SlowDown')];
      if (fate === 'lost' && method === 'PUT') responses.push(s3Error(400, 'RequestTimeout'));
      // S3, "PutObject", If-None-Match.
      if (fate === 'lost' && isConditional) responses.push(s3Error(409, 'ConditionalRequestConflict'));
      // S3, "ListObjectsV2": a response with the status 200 can contain invalid XML.
      if (key === '') responses.push(response(200, '<ListBucketResult><IsTruncated>false</IsTruncated><Cont'));
      return random.pick(responses) ?? raise('fetch failed');
    };
    const subject = method === 'POST' ? deletedKeys(value).join() : key || searchParams.get('prefix');
    return call({ service: 's3', method, key: subject, isWrite: method !== 'GET' }, apply, fail);
  };
}

/** denokv_proto, `limits.rs`. */
const KV_LIMITS = { valueBytes: 65_536, commitBytes: 819_200, changes: 1_000 };

export function denoKv({ store, call }) {
  const send = (method, key, apply) =>
    call({ service: 'kv', method, key, isWrite: method === 'commit' }, apply, () => raise('error sending request'));
  const commit = async (absent, changes) => {
    const sizes = changes.map(([, value]) => value?.length ?? 0);
    const bytes = sizes.reduce((sum, size) => sum + size, 0);
    if (Math.max(...sizes) > KV_LIMITS.valueBytes || bytes > KV_LIMITS.commitBytes || sizes.length > KV_LIMITS.changes) {
      raise('The commit is too large');
    }
    return send('commit', changes.map(([key]) => key).join(), () => ({
      ok: !absent.some((key) => store.values.has(key)) && changes.every((change) => store.set(...change)),
    }));
  };
  const atomic = (absent = [], changes = []) => ({
    check: ({ key }) => atomic([...absent, key[1]], changes),
    set: (key, value) => atomic(absent, [...changes, [key[1], new Uint8Array(value)]]),
    delete: (key) => atomic(absent, [...changes, [key[1]]]),
    commit: () => commit(absent, changes),
  });
  return {
    atomic,
    get: ([, key]) => send('get', key, () => ({ value: store.values.get(key)?.slice() ?? null })),
    set: (key, value) => atomic().set(key, value).commit(),
    delete: (key) => atomic().delete(key).commit(),
    // Deno, "Deno.KvListOptions": each batch is consistent in itself, but not with the others.
    async *list({ start: [namespace, prefix], end }, { reverse, limit } = {}) {
      if (reverse) {
        const keys = await send('list', prefix, () => store.keys(prefix).filter((key) => key < end[1]));
        return yield* keys
          .reverse()
          .slice(0, limit)
          .map((key) => ({ key: [namespace, key] }));
      }
      for (let after = ''; after !== undefined;) {
        const { keys, cursor } = await send('list', prefix, () => store.page(prefix, after));
        yield* keys.map((key) => ({ key: [namespace, key] }));
        after = cursor;
      }
    },
  };
}

/** An application's own adapter, which retries nothing. Its batches are atomic only without `create()`, where they have to be. */
export function customAdapter({ store, call }, { isShared = true, maxValueBytes, supportsGetRange }) {
  const { values } = store;
  const fail = (fate) => Promise.reject(Object.assign(new Error(`the call was ${fate}`), { name: 'DiskError' }));
  const read = (method, key, apply) => call({ service: 'custom', method, key, isWrite: false }, apply, fail);
  const write = async (method, operations) => {
    if (operations.some(({ value }) => value?.length > maxValueBytes)) throw new RangeError('a value exceeds maxValueBytes');
    const changes = operations.map(({ key, value }) => [key, value && new Uint8Array(value)]);
    const key = changes.map(([key]) => key).join();
    const apply = () => !(method === 'create' && values.has(key)) && changes.every((change) => store.set(...change));
    return call({ service: 'custom', method, key, isWrite: true }, apply, fail);
  };
  return {
    maxValueBytes,
    supportsGetRange,
    get: (key) => read('get', key, () => values.get(key)?.slice()),
    getRange: (key, offset, length) => read('get', key, () => values.get(key)?.slice(offset, offset + length)),
    list: (prefix) => read('list', prefix, () => store.keys(prefix)),
    put: (key, value) => write('put', [{ key, value }]),
    delete: (key) => write('delete', [{ key }]),
    async batch(operations) {
      const half = isShared ? operations.length >> 1 : 0;
      if (half > 0) await write('batch', operations.slice(0, half));
      await write('batch', operations.slice(half));
    },
    ...(isShared && { create: (key, value) => write('create', [{ key, value }]) }),
  };
}

/** A store with the calls of PostgreSQL's adapter, each of which is atomic. `register` adds it to the package's `chainedStores`. */
export function chainedAdapter({ store, call: transmit }, { maxValueBytes, hasQueue = true, bitsPerSecond }, register) {
  const { values } = store;
  let uplinkFreeAt = 0;
  /** Delays `apply` until its values have passed the uplink, which all writes share. */
  const uploading = (given, apply, session) => () => {
    if (bitsPerSecond === undefined) return apply();
    store.locks.beginStatement(session);
    const bits = given.reduce((sum, value) => sum + 8 * (value?.length ?? 0), 0);
    uplinkFreeAt = Math.max(uplinkFreeAt, host.elapsed) + (1_000 * bits) / bitsPerSecond;
    return host.sleep(uplinkFreeAt - host.elapsed).then(apply);
  };
  function call(what, apply, onFault) {
    const session = what.isWrite ? undefined : queue?.held;
    return transmit(what, () => store.locks.touch(session) ?? apply(), onFault);
  }
  const fail = (fate) => Promise.reject(Object.assign(new Error(`the call was ${fate}`), { name: 'DiskError' }));
  async function send(method, key, isWrite, apply, bytes) {
    const withServer = (result) => (result instanceof Promise ? result.then(withServer) : [store.server, result]);
    const [server, result] = await call({ service: 'chained', method, key, isWrite, bytes }, () => withServer(apply()), fail);
    if (!['batch', 'leave'].includes(method)) adapter.server = Math.max(adapter.server, server);
    return result;
  }
  const isStored = ({ key, start }) =>
    values.has(key) && Buffer.compare(values.get(key).subarray(0, start.length), start) === 0;
  const holds = ({ after, keys = [], server = store.server }) =>
    server === store.server && (after === undefined || isStored(after)) && keys.every((key) => values.has(key));
  const batchIf = (operations, condition) => {
    const changes = operations.map(({ key, value }) => [key, value && new Uint8Array(value)]);
    const apply = uploading(
      changes.map(([, value]) => value),
      () => void (holds(condition) && store.commit(changes)),
    );
    return send('batch', changes.map(([key]) => key).join(), true, apply);
  };
  const createIf = (key, value, condition, prefix) => {
    const copy = new Uint8Array(value);
    const [session, yields] = [condition.turn === 'ends' ? queue?.take() : undefined, condition.turn === 'yields'];
    const create = () => {
      const listed = store.keys(prefix);
      const isAllowed = !values.has(key) && holds(condition) && (!yields || store.locks.isFree(queue.lockOf(prefix)));
      const isCreated = isAllowed && store.commit([[key, copy]]);
      store.locks.end(session);
      return isCreated ? listed : undefined;
    };
    return send('create', key, true, uploading([copy], create, session), copy.length);
  };
  const read = (after, last, prefix) => {
    const keys = store.keys(last.slice(0, -12)).filter((key) => key > after.key && key <= last && key.length === last.length);
    const found = new Map(keys.map((key) => [key, values.get(key).slice()]));
    return { listed: store.keys(prefix), values: isStored(after) ? found : undefined };
  };
  const queue = hasQueue ? new WriterQueue(store, send, read) : undefined;
  const adapter = {
    ...customAdapter({ store, call }, { maxValueBytes, supportsGetRange: true }),
    server: store.server,
    put: (key, value) => batchIf([{ key, value }], {}),
    delete: (key) => batchIf([{ key }], {}),
    batch: (operations) => batchIf(operations, {}),
    create: async (key, value) => (await createIf(key, value, {}, key)) !== undefined,
    batchIf,
    createIf,
    queue,
    readAfter: (after, ...rest) => send('read', after.key, false, () => read(after, ...rest)),
    acceptReplacement() {},
  };
  register(adapter);
  return adapter;
}
