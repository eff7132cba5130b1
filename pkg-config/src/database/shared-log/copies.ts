// Every 4th, 16th and 64th slot has copies of the groups since the previous such slot, so that a reader needs few storage calls for a long
// log. Copies are optional: a reader gets the groups that they lack from their own slots.

import { base64, decodeBase64 } from '../../base/bytes.js';

const SPANS = [64, 16, 4];
/** The log has room for only a few longer groups. */
const COPIED_BYTES_MAX = 64 * 1024;
const SLOT_BYTES_MAX = 1024 * 1024;
/** Covers the JSON around a copy's payload, and the member's name. */
const COPY_OVERHEAD_BYTES = 80;

/** A committed group. */
export interface Group {
  readonly slot: number;
  readonly writer: number;
  readonly attempt: number;
  readonly payload: Uint8Array;
}

export type Copy = readonly [slot: number, writer: number, attempt: number, base64: string];

/** How many slots a slot covers, including itself. */
export const spanOf = (slot: number): number => SPANS.find((span) => slot % span === 0) ?? 1;

/** The copies for a slot of `bytes` bytes. They never make it longer than one value of the storage. */
export function copiesFor(number: number, groups: readonly Group[], bytes: number, maxValueBytes = SLOT_BYTES_MAX): Copy[] {
  const after = number - spanOf(number);
  const covered = groups.filter(({ slot, payload }) => slot > after && payload.length <= COPIED_BYTES_MAX);
  const copies: Copy[] = [];
  let room = Math.min(maxValueBytes, SLOT_BYTES_MAX) - bytes;
  for (const { slot, writer, attempt, payload } of covered.reverse()) {
    room -= 4 * Math.ceil(payload.length / 3) + COPY_OVERHEAD_BYTES;
    if (room < 0) break;
    copies.push([slot, writer, attempt, base64(payload)]);
  }
  return copies;
}

export function groupOf([slot, writer, attempt, encoded]: Copy): Group {
  return { slot, writer, attempt, payload: decodeBase64(encoded) };
}
