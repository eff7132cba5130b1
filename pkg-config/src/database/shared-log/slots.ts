// Reads and writes the slots of a shared log: see docs/internals/storage-format.md. A slot is written once, by a conditional write.
import { joined } from '../../base/bytes.js';
import { crc32 } from '../../base/checksum.js';
import { StorageError } from '../../base/storage-error.js';
import { reasonOf } from '../owner/driver.js';
import { newerRelease, rejectIfEncrypted } from '../owner/recovery.js';
import type { SharedStorage } from '../storage/adapter.js';
import { partKey, SHARED_FORMAT } from '../storage/keys.js';
import { getValue, partsOf } from '../storage/values.js';
import { type Copy, copiesFor, type Group, groupOf, spanOf } from './copies.js';
import type { LogKeys } from './keys.js';

/** The last attempt of a writer that took a slot. */
export type WriterEntry = readonly [writer: number, attempt: number, slot: number];

/** What a slot says about the checkpoint whose root it holds. */
export interface RootFields {
  readonly generation: number;
  /** The last slot and the last group that the checkpoint includes. */
  readonly position: number;
  readonly group: number;
  /** Has the writers of all slots after `since`, oldest first. */
  readonly writers: readonly WriterEntry[];
  readonly since: number;
}

export interface Slot {
  readonly writer: number;
  readonly attempt: number;
  /** Without it, the payload is a journal value with one group. */
  readonly root?: RootFields;
  /** If set, the slot's actual value is stored in this many parts. */
  readonly parts?: number;
  readonly copies?: readonly Copy[];
  readonly payload: Uint8Array;
}

/** `SNOWGLOB`, the format version, kind 5 and no cipher. */
export const HEADER = Uint8Array.from([...'SNOWGLOB'].map((letter) => letter.charCodeAt(0)).concat(SHARED_FORMAT, 0, 5, 0));
const CHECKSUM_AT = HEADER.length;
const LENGTH_AT = CHECKSUM_AT + 4;
const FIELDS_AT = LENGTH_AT + 4;
const CONCURRENT_PARTS = 8;
export const CONCURRENT_SLOTS = 32;

export function encodeSlot({ payload, ...fields }: Slot): Uint8Array {
  const json = new TextEncoder().encode(JSON.stringify(fields));
  const value = joined([HEADER, new Uint8Array(FIELDS_AT - CHECKSUM_AT), json, payload]);
  const view = new DataView(value.buffer);
  view.setUint32(LENGTH_AT, json.length, true);
  view.setUint32(CHECKSUM_AT, crc32(value.subarray(LENGTH_AT)), true);
  return value;
}

/** @throws StorageError `damaged`, `key` or `newer` */
export function decodeSlot(database: string, key: string, value: Uint8Array): Slot {
  rejectIfEncrypted(database, value);
  const view = new DataView(value.buffer, value.byteOffset, value.length);
  // The checksum does not cover the header. No later format may differ from this one in a single bit.
  const differences = HEADER.map((byte, at) => byte ^ value[at]!).filter((bits) => bits !== 0);
  const hasFlippedBit = differences.length === 1 && Number.isInteger(Math.log2(differences[0]!));
  if (hasFlippedBit || value.length < FIELDS_AT || view.getUint32(CHECKSUM_AT, true) !== crc32(value.subarray(LENGTH_AT))) {
    throw new StorageError('damaged', `the value "${key}" is damaged`);
  }
  if (differences.length > 0) throw newerRelease(database, 'its storage format is unknown');
  const end = FIELDS_AT + view.getUint32(LENGTH_AT, true);
  return { ...JSON.parse(new TextDecoder().decode(value.subarray(FIELDS_AT, end))), payload: value.subarray(end) };
}

async function inWindows<Item, Result>(items: readonly Item[], call: (item: Item) => Promise<Result>): Promise<Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += CONCURRENT_PARTS) {
    results.push(...(await Promise.all(items.slice(at, at + CONCURRENT_PARTS).map(call))));
  }
  return results;
}

export class Slots {
  constructor(
    private readonly storage: SharedStorage,
    private readonly database: string,
    readonly keys: LogKeys,
  ) {}

  /** Returns false if the slot is taken. The parts of a long value are stored first, under keys that no other attempt uses. */
  async create(number: number, slot: Slot, earlier: readonly Group[]): Promise<boolean> {
    const { storage, keys } = this;
    const { writer, attempt } = slot;
    const bare = encodeSlot(slot);
    const copies = copiesFor(number, earlier, bare.length, storage.maxValueBytes);
    const value = copies.length === 0 ? bare : encodeSlot({ ...slot, copies });
    const parts = partsOf(storage, keys.key('slot', number, writer, attempt), value);
    if (parts.length === 1) {
      const created = storage.create(keys.key('slot', number), parts[0]!.value);
      // Copies are optional, and a full store needs a slot to start reclaiming space.
      const retry = (error: unknown) => (reasonOf(error) === 'full' ? this.create(number, slot, []) : Promise.reject(error));
      return copies.length === 0 ? created : Promise.resolve(created).catch(retry);
    }
    await inWindows(parts, ({ key, value }) => storage.put(key, value));
    const reference = encodeSlot({ writer, attempt, parts: parts.length, payload: new Uint8Array(0) });
    return storage.create(keys.key('slot', number), reference);
  }

  /** Reads the slots from `first` to `last` into `known`, through copies where there are any. @throws StorageError `damaged` */
  async readRange(first: number, last: number, known: Map<number, Slot>): Promise<Slot[]> {
    const add = (number: number, { copies = [], ...slot }: Slot): void => {
      known.set(number, slot);
      for (const copy of copies) if (copy[0] >= first && !known.has(copy[0])) known.set(copy[0], groupOf(copy));
    };
    for (const entry of [...known]) add(...entry);
    for (;;) {
      const wanted: number[] = [];
      for (
        let number = last;
        number >= first && wanted.length < CONCURRENT_SLOTS;
        number -= known.has(number) ? 1 : spanOf(number)
      ) {
        if (!known.has(number)) wanted.push(number);
      }
      if (wanted.length === 0) return Array.from({ length: last - first + 1 }, (_, at) => known.get(first + at)!);
      const found = await Promise.all(wanted.map((number) => this.read(number)));
      if (found.includes(undefined)) throw this.missing(wanted[found.lastIndexOf(undefined)]!);
      for (const [at, slot] of found.entries()) add(wanted[at]!, slot!);
    }
  }

  missing(number: number): StorageError {
    return new StorageError('damaged', `the value "${this.keys.key('slot', number)}" is missing`);
  }

  async read(number: number): Promise<Slot | undefined> {
    const { storage, database, keys } = this;
    const key = keys.key('slot', number);
    const value = await getValue(storage, key);
    const slot = value && decodeSlot(database, key, value);
    if (slot?.parts === undefined) return slot;
    const first = keys.key('slot', number, slot.writer, slot.attempt);
    const partKeys = Array.from({ length: slot.parts }, (_, part) => partKey(first, part));
    const parts = await inWindows(partKeys, async (part) => (await getValue(storage, part)) ?? new Uint8Array(0));
    return decodeSlot(database, first, joined(parts));
  }
}
