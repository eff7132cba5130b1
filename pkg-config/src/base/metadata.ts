// The `$metadata` of each response. The request id is computed lazily.

import type { ErrorMetadata } from './errors.js';
import { splitmix32 } from './random.js';
import { isWorkerd } from './workerd.js';

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789';
const ID_LENGTH = 52;
// Reused, because each error computes an id, and on workerd each response. A new array or `join()` takes several times as long.
const codes: number[] = [];

/** The `$metadata` of a response, in the shape of the AWS SDK. */
export class ResponseMetadata {
  readonly httpStatusCode: number;
  readonly attempts = 1;
  readonly totalRetryDelay = 0;
  readonly #seed: number;
  readonly #sequence: number;

  constructor(status: number, seed: number, sequence: number) {
    this.httpStatusCode = status;
    this.#seed = seed;
    this.#sequence = sequence;
  }

  /** 52 letters and digits, as on AWS, derived from the database's seed and the request's sequence number. */
  get requestId(): string {
    const random = splitmix32((this.#seed ^ Math.imul(this.#sequence, 0x9e37_79b9)) >>> 0);
    for (let at = 0; at < ID_LENGTH; at += 1) codes[at] = ALPHABET.charCodeAt(random() % ALPHABET.length);
    return String.fromCharCode(...codes);
  }

  /** Customises the output of `console.log` in Node and Deno. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    return this.toJSON();
  }

  toJSON(): { httpStatusCode: number; requestId: string; attempts: number; totalRetryDelay: number } {
    const { httpStatusCode, requestId, attempts, totalRetryDelay } = this;
    return { httpStatusCode, requestId, attempts, totalRetryDelay };
  }
}

/** Creates the `$metadata` of a response. On workerd it is a plain object, because RPC rejects class instances. */
export const responseMetadata: (status: number, seed: number, sequence: number) => ErrorMetadata = isWorkerd
  ? (status, seed, sequence) => new ResponseMetadata(status, seed, sequence).toJSON()
  : (status, seed, sequence) => new ResponseMetadata(status, seed, sequence);
