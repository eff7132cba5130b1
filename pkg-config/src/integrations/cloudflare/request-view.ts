// Reads single members of a request, in the flat layout or in JSON, so that routing costs the same for any size of item.
import { decodeBase64 } from '../../base/bytes.js';
import { isRecord } from '../../base/checks.js';
import {
  COLLECTION_HEADER_BYTES,
  isCollection,
  isMap,
  isTextAt,
  textAt,
  textEnd,
  valueEnd,
  varint,
  varintEnd,
} from '../../base/codec/flat-reader.js';
import { Tag } from '../../base/codec/layout.js';
import { JSON_BYTES_MAX } from '../../base/request-event.js';
import { type KeyValue, numberBytes } from './partition-hash.js';

/** A value in a request. Each method returns undefined if the value has another type, or lacks that part. */
export interface RequestView extends KeyValue {
  member(name: string): RequestView | undefined;
  /** The name of the first member of a map. */
  firstName(): string | undefined;
  /** An element of a list. */
  element(position: number): RequestView | undefined;
  /** A string, or the digits of a number. */
  text(): string | undefined;
}

const encoder = new TextEncoder();

/** The package's encoders have written the bytes, so they are not checked. Lengths are unsigned, so that any bytes end a search. */
export class FlatView implements RequestView {
  readonly #bytes: Uint8Array;
  readonly #at: number;

  constructor(bytes: Uint8Array, at = 0) {
    this.#bytes = bytes;
    this.#at = bytes[at] === Tag.Attribute ? at + 1 : at;
  }

  get #tag(): number | undefined {
    return this.#bytes[this.#at];
  }

  /** The position of a collection's first element, if it has one. */
  #start(): number | undefined {
    const count = this.#at + COLLECTION_HEADER_BYTES;
    return this.#bytes[count] === 0 ? undefined : varintEnd(this.#bytes, count);
  }

  member(name: string): FlatView | undefined {
    if (!isMap(this.#tag)) return undefined;
    const bytes = this.#bytes;
    const end = Math.min(valueEnd(bytes, this.#at), bytes.length);
    for (let at = this.#start() ?? end; at < end; at = valueEnd(bytes, textEnd(bytes, at))) {
      if (isTextAt(bytes, at, name)) return new FlatView(bytes, textEnd(bytes, at));
    }
    return undefined;
  }

  firstName(): string | undefined {
    const start = isMap(this.#tag) ? this.#start() : undefined;
    return start === undefined ? undefined : textAt(this.#bytes, start);
  }

  /** The number of members or elements. */
  size(): number | undefined {
    return isCollection(this.#tag) ? varint(this.#bytes, this.#at + COLLECTION_HEADER_BYTES) : undefined;
  }

  element(position: number): FlatView | undefined {
    if (this.#tag !== Tag.L) return undefined;
    const end = valueEnd(this.#bytes, this.#at);
    let at = this.#start() ?? end;
    for (let skipped = 0; skipped < position && at < end; skipped += 1) at = valueEnd(this.#bytes, at);
    return at < end ? new FlatView(this.#bytes, at) : undefined;
  }

  text(): string | undefined {
    return this.#tag === Tag.S || this.#tag === Tag.N ? textAt(this.#bytes, this.#at + 1) : undefined;
  }

  /** The contents of a string or a binary value. */
  bytes(): Uint8Array | undefined {
    if (this.#tag !== Tag.S && this.#tag !== Tag.B) return undefined;
    return this.#bytes.subarray(varintEnd(this.#bytes, this.#at + 1), textEnd(this.#bytes, this.#at + 1));
  }

  keyBytes(): Uint8Array | undefined {
    return this.#tag === Tag.N ? numberBytes(this.text()!) : this.bytes();
  }
}

/** The body of an HTTP request. */
export class JsonView implements RequestView {
  readonly #value: unknown;

  constructor(value: unknown) {
    this.#value = value;
  }

  member(name: string): JsonView | undefined {
    return isRecord(this.#value) && Object.hasOwn(this.#value, name) ? new JsonView(this.#value[name]) : undefined;
  }

  firstName(): string | undefined {
    return isRecord(this.#value) ? Object.keys(this.#value)[0] : undefined;
  }

  element(position: number): JsonView | undefined {
    return Array.isArray(this.#value) && this.#value.length > position ? new JsonView(this.#value[position]) : undefined;
  }

  text(): string | undefined {
    return typeof this.#value === 'string' || typeof this.#value === 'number' ? String(this.#value) : undefined;
  }

  /** @throws if base64 is invalid */
  keyBytes(): Uint8Array | undefined {
    if (!isRecord(this.#value)) return undefined;
    const { S, N, B } = this.#value;
    if (typeof S === 'string') return encoder.encode(S);
    if (typeof N === 'string') return numberBytes(N);
    return typeof B === 'string' ? decodeBase64(B) : undefined;
  }
}

/** An ARN ends in `table/NAME`, and names have no slashes. */
export const tableNameOf = (nameOrArn: string): string => nameOrArn.slice(nameOrArn.indexOf('/') + 1);

/** @param operation empty for an HTTP exchange */
export const operationOf = (operation: string, request: FlatView): string =>
  operation || (request.member('headers')?.member('x-amz-target')?.text()?.split('.')[1] ?? '');

/** The input of an operation, or of an HTTP exchange. @throws if its JSON is invalid */
export function inputOf(operation: string, request: FlatView): RequestView {
  if (operation !== '') return request;
  const body = request.member('body')?.bytes();
  return new JsonView(
    body === undefined || body.length > JSON_BYTES_MAX ? undefined : JSON.parse(new TextDecoder().decode(body)),
  );
}
