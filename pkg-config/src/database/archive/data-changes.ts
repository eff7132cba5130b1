// Distinguishes commits that change the application's data from bookkeeping. docs/internals/storage-format.md has the grammar.

import { viewOf } from './checksum.js';

const GROUP_HEAD_BYTES = 20;

/** The kinds of src/store/records.rs that a restore reads. The other records of a definition follow that of its table. */
const DATA_KINDS = { table: 2, dropped: 3, put: 4, delete: 5, backup: 13, recovery: 14, scaling: 18, compressed: 29 };
const SUBSCRIPTION = 155;
const SCHEMA_SOURCES = ['#version', '#upgrade'];

class FieldReader {
  #at = 0;

  constructor(private readonly input: Uint8Array) {}

  get isDone(): boolean {
    return this.#at >= this.input.length;
  }

  varint(): number {
    const byte = this.input[this.#at++] ?? 0;
    return byte < 128 ? byte : byte - 128 + 128 * this.varint();
  }

  bytes(): Uint8Array {
    const length = this.varint();
    this.#at += length;
    return this.input.subarray(this.#at - length, this.#at);
  }
}

function hasDataRecord(records: FieldReader): boolean {
  while (!records.isDone) {
    const kind = (records.varint() - 1) / 2;
    const content = new FieldReader(records.bytes());
    if (Object.values(DATA_KINDS).includes(kind)) return true;
    if (kind === SUBSCRIPTION && SCHEMA_SOURCES.includes(new TextDecoder().decode(content.bytes()))) return true;
  }
  return false;
}

/** Whether a commit batch after `batch` may change an item or the schema. `groups` is a validated log without its header. */
export function changesDataAfter(groups: Uint8Array, batch: number): boolean {
  const view = viewOf(groups);
  for (let at = 0; at < groups.length; ) {
    const start = at + GROUP_HEAD_BYTES;
    const end = start + view.getUint32(at, true);
    if (view.getBigUint64(at + 4, true) > batch && hasDataRecord(new FieldReader(groups.subarray(start, end)))) return true;
    at = end;
  }
  return false;
}
