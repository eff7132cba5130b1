import { md5 } from '@noble/hashes/legacy.js';
import { base64 } from '../../base/bytes.js';
import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import { crc32 } from '../../base/checksum.js';
import { elapsedMs } from '../../base/host-timers.js';
import { fromStore, StorageError } from '../../base/storage-error.js';
import { isWorkerd } from '../../base/workerd.js';
import { abortRead } from '../../database/storage/abort-read.js';
import { checkRange, type StorageAdapter, type StorageOperation } from '../../database/storage/adapter.js';
import { applyEach, keysOf, objectName, setStoreIdentity, withRetries } from './object-store.js';

/** The options of {@link S3Storage}. */
export interface S3StorageOptions {
  /** The bucket's URL, such as `https://shop.s3.eu-west-1.amazonaws.com` or `http://127.0.0.1:8333/shop`. */
  url: string | URL;
  /** Sends a request, and signs it if the bucket requires that. Defaults to the host's `fetch`. */
  fetch?: (url: string, init: RequestInit) => Promise<Response>;
}

interface Reply {
  readonly status: number;
  readonly body: Uint8Array;
}

const STORE = 'the S3 bucket';
const TIMEOUT_MS = 30_000;
const BULK_RETRY_MS = 60_000;
/** 409 is a conflict between concurrent conditional writes. */
const TRANSIENT_STATUSES = [408, 409, 429];
const INTERNAL_ERROR = 500;
const NOT_IMPLEMENTED = 501;
/** The sizes of the batches that use DeleteObjects. */
const BULK_KEYS = { min: 16, max: 1_000 };
/** Interrupted or corrupted uploads, which have the status 400. */
const TRANSIENT_CODES = ['RequestTimeout', 'IncompleteBody', 'ClientDisconnect', 'BadDigest'];
/** Temporary credentials that are no longer valid, which have the status 400 too. */
const DENIED_CODES = ['ExpiredToken', 'InvalidToken', 'TokenRefreshRequired'];
/** An R2 bucket lock rejects the change of an existing object. */
const LOCKED_CODE = 'ObjectLockedByBucketPolicy';
/** AWS has no quota. Compatible stores report theirs by the status 507, or by a code such as Ceph's and MinIO's. */
const INSUFFICIENT_STORAGE = 507;
const QUOTA_CODE = /QuotaExceeded|StorageFull/;
/** S3 reserves these suffixes for directory buckets and their access points. */
const DIRECTORY_BUCKET = /--xa?-s3(?:[./]|$)/;
/** S3 sends no `Cache-Control`, so a browser would reuse its responses. Before the compatibility date 2024-11-11, workerd rejects the option. */
const UNCACHED: RequestInit = isWorkerd ? {} : { cache: 'no-store' };
const ENTITIES: Record<string, string> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** The text of the elements of a name. S3's responses have no attributes or nesting where this is used. */
function elements(body: Uint8Array, name: string): string[] {
  const decode = (entity: string, code: string): string =>
    code.startsWith('#') ? String.fromCodePoint(Number(code.replace('#', '0'))) : (ENTITIES[code] ?? entity);
  const found = new TextDecoder().decode(body).matchAll(new RegExp(`<${name}>([^<]*)</${name}>`, 'g'));
  return [...found].map(([, text]) => text!.replace(/&(#?\w+);/g, decode));
}

/** `status` replaces that of a response which has failed after its headers were sent. */
function failure({ status: sent, body }: Reply, status = sent): StorageError {
  const codes = elements(body, 'Code');
  const message = `${STORE} responded with HTTP ${sent} ${[...codes, ...elements(body, 'Message')].join(': ')}`.trim();
  const isFull = status === INSUFFICIENT_STORAGE || QUOTA_CODE.test(codes.join());
  const isDenied = status === 401 || status === 403 || DENIED_CODES.includes(codes[0]!);
  const reason = isFull ? 'full' : isDenied ? 'denied' : 'failed';
  const retryable =
    (status >= 500 && status !== NOT_IMPLEMENTED) || TRANSIENT_STATUSES.includes(status) || TRANSIENT_CODES.includes(codes[0]!);
  return Object.assign(new StorageError(reason, message), { status, retryable: retryable && !isFull });
}

/** Errors that no response has caused are network errors. */
const isTransient = (error: unknown): boolean => (error as { retryable?: boolean }).retryable !== false;

/** ListObjectsV2 may respond with the status 200 and invalid XML. A listing that lacks keys would look like an earlier state. */
function isCutOff(body: Uint8Array): boolean {
  const text = new TextDecoder().decode(body);
  return text.includes('<ListBucketResult') && !text.includes('</ListBucketResult>');
}

/** AWS's SDK expects such a document with the status 200 for writes, deletions and listings. */
const isErrorDocument = (body: Uint8Array): boolean =>
  /^\s*(?:<\?xml[^>]*>\s*)?<Error[\s>]/.test(new TextDecoder().decode(body));

/** A paginated listing that is not sorted can miss every checkpoint while other instances replace them. */
const directoryBucketError = (): StorageError =>
  new StorageError(
    'failed',
    'S3 directory buckets (S3 Express One Zone) are not supported: their listings are not sorted, and need a prefix that ends in "/". Use a general purpose bucket',
  );

/** A read that the database has given up must not be retried, or keep the process alive. */
function abortable<Result>(read: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
  const controller = new AbortController();
  return Object.assign(read(controller.signal), { [abortRead]: () => controller.abort() });
}

function attemptSignal(aborted: AbortSignal | null | undefined): AbortSignal {
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  aborted?.throwIfAborted();
  return aborted ? AbortSignal.any([timeout, aborted]) : timeout;
}

/** Object Lock requires a checksum. Some compatible stores reject `x-amz-checksum-*`, but all accept `Content-MD5`. */
const upload = (body: Uint8Array, headers?: Record<string, string>): RequestInit => ({
  method: 'PUT',
  body: body as Uint8Array<ArrayBuffer>,
  headers: { ...headers, 'content-md5': base64(md5(body)) },
});

/** Storage adapter for an S3 bucket, or a compatible store with conditional writes. Any number of instances can share it. */
export class S3Storage implements StorageAdapter {
  readonly supportsGetRange = true;
  readonly #url: string;
  readonly #fetch: NonNullable<S3StorageOptions['fetch']>;
  /** No DeleteObjects is sent before this time, after one has failed. */
  #bulkRetryAt = 0;

  /** @throws TypeError for invalid options */
  constructor(options: S3StorageOptions) {
    expect(isRecord(options), 'the options of S3Storage', options, 'an object with url and fetch');
    rejectUnknown('S3Storage option', options, ['url', 'fetch']);
    const { url, fetch: send = (target, init) => fetch(target, init) } = options;
    // The value is not shown, because it may contain credentials.
    const isBucket = /^https?:\/\/[^/?#@\s]+(?:\/[^?#\s]*)?$/.test(String(url));
    expect(isBucket, 'url', '(hidden)', 'the HTTP URL of a bucket, without credentials or a query');
    expect(typeof send === 'function', 'fetch', send, 'a function');
    this.#url = String(url).replace(/\/$/, '');
    this.#fetch = send;
    if (new.target === S3Storage) setStoreIdentity(this, [options.fetch ?? S3Storage, this.#url]);
  }

  /** @throws StorageError unless the status is a success, or one of `expected` */
  #send(path: string, init: RequestInit, ...expected: number[]): Promise<Reply> {
    if (DIRECTORY_BUCKET.test(this.#url)) return Promise.reject(directoryBucketError());
    const send = this.#fetch;
    const isListing = init.method === 'GET' && path.startsWith('?');
    const returnsValue = init.method === 'GET' && !isListing;
    const attempt = async (): Promise<Reply> => {
      const response = await send(`${this.#url}/${path}`, { ...init, ...UNCACHED, signal: attemptSignal(init.signal) });
      const reply = { status: response.status, body: new Uint8Array(await response.arrayBuffer()) };
      const isExpected = expected.includes(reply.status) && elements(reply.body, 'Code')[0] !== 'NoSuchBucket';
      if (isListing && isCutOff(reply.body)) throw new Error('a listing is incomplete');
      if (response.ok && !returnsValue && isErrorDocument(reply.body)) throw failure(reply, INTERNAL_ERROR);
      if (response.ok || isExpected) return reply;
      throw failure(reply);
    };
    return fromStore(
      STORE,
      withRetries(attempt, (error) => !init.signal?.aborted && isTransient(error)),
    );
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return abortable(async (signal) => {
      const { status, body } = await this.#send(objectName(key), { method: 'GET', signal }, 404);
      return status === 404 ? undefined : body;
    });
  }

  getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    return abortable(async (signal) => {
      checkRange(offset, length);
      const headers = { range: `bytes=${offset}-${offset + Math.max(length, 1) - 1}` };
      const { status, body } = await this.#send(objectName(key), { method: 'GET', headers, signal }, 404, 416);
      if (status === 404) return undefined;
      // A store may ignore the range.
      const start = status === 206 ? 0 : offset;
      return status === 416 ? new Uint8Array(0) : body.subarray(start, start + length);
    });
  }

  async put(key: string, value: Uint8Array): Promise<void> {
    await this.#send(objectName(key), upload(value));
  }

  async create(key: string, value: Uint8Array): Promise<boolean> {
    return this.#send(objectName(key), upload(value, { 'if-none-match': '*' }), 412).then(
      ({ status }) => status !== 412,
      (error) => (String(error).includes(LOCKED_CODE) ? false : Promise.reject(error)),
    );
  }

  async delete(key: string): Promise<void> {
    await this.#send(objectName(key), { method: 'DELETE' }, 404);
  }

  list(prefix: string): Promise<string[]> {
    return abortable((signal) => this.#list(prefix, signal));
  }

  async #list(prefix: string, signal: AbortSignal): Promise<string[]> {
    const names: string[] = [];
    for (let next = ''; ;) {
      const { body } = await this.#page(objectName(prefix), next, signal);
      const [isTruncated] = elements(body, 'IsTruncated');
      if (isTruncated === undefined)
        throw new StorageError('failed', `${STORE} returned no listing: url must be that of a bucket`);
      for (const name of elements(body, 'Key')) names.push(name);
      if (isTruncated !== 'true') return keysOf(names);
      const [token] = elements(body, 'NextContinuationToken');
      if (token === undefined) throw new StorageError('failed', `${STORE} does not support ListObjectsV2`);
      next = `&continuation-token=${encodeURIComponent(token)}`;
    }
  }

  async #page(prefix: string, next: string, signal: AbortSignal): Promise<Reply> {
    try {
      return await this.#send(`?list-type=2&prefix=${encodeURIComponent(prefix)}${next}`, { method: 'GET', signal });
    } catch (error) {
      // A proxy may hide the bucket's name.
      const isRejected = (error as { status?: number }).status === 400 && !isTransient(error);
      if (!isRejected || next !== '' || prefix.endsWith('/')) throw error;
      await this.#page(`${prefix}/`, '', signal);
      throw directoryBucketError();
    }
  }

  /** Applies the operations, but not atomically. */
  async batch(operations: readonly StorageOperation[]): Promise<void> {
    const { length } = operations;
    const isBulk = length >= BULK_KEYS.min && length <= BULK_KEYS.max && operations.every(({ value }) => value === undefined);
    // A subclass may map the keys in its `delete`.
    if (isBulk && this.delete === S3Storage.prototype.delete && elapsedMs() >= this.#bulkRetryAt) {
      if (await this.#deleteObjects(operations).catch(() => false)) return;
      this.#bulkRetryAt = elapsedMs() + BULK_RETRY_MS;
    }
    await applyEach(this, operations);
  }

  /** Resolves with whether all objects are deleted. Some compatible stores lack this operation, or its checksum. */
  async #deleteObjects(operations: readonly StorageOperation[]): Promise<boolean> {
    // The names have no characters that XML escapes.
    const objects = operations.map(({ key }) => `<Object><Key>${objectName(key)}</Key></Object>`).join('');
    const body = new TextEncoder().encode(`<Delete><Quiet>true</Quiet>${objects}</Delete>`);
    const sum = crc32(body);
    const headers = {
      'content-type': 'application/xml',
      'x-amz-sdk-checksum-algorithm': 'CRC32',
      'x-amz-checksum-crc32': base64(Uint8Array.of(sum >>> 24, sum >>> 16, sum >>> 8, sum)),
    };
    const text = new TextDecoder().decode((await this.#send('?delete=', { method: 'POST', headers, body })).body);
    return /<\/DeleteResult>|<DeleteResult[^>]*\/>/.test(text) && !text.includes('<Error>');
  }
}
