// Builds the engine's actions and events from what src/js/output.rs passes. The arrays are views of wasm memory.

import type { Action, Batches, OutputDecoder } from '../engine/stored-format.js';
import { locationAt, locations } from './segments.js';

type Copy = (bytes: Uint8Array) => Uint8Array;

/** A longer buffer is not kept. */
const REUSED_BYTES_MAX = 2 ** 22;
/** A flush and a merge may each have a segment in flight. */
const SPARES_MAX = 2;

/** Buffers for reuse, by size class. New ones would count towards V8's next major collection, which frees these. */
let spares: WeakRef<ArrayBufferLike[][]> | undefined;

const sizeClassOf = ({ length }: Uint8Array): number => 32 - Math.clz32(length - 1);

function sparesFor(bytes: Uint8Array): ArrayBufferLike[] {
  let classes = spares?.deref();
  if (classes === undefined) {
    classes = [];
    spares = new WeakRef(classes);
  }
  classes[sizeClassOf(bytes)] ??= [];
  return classes[sizeClassOf(bytes)]!;
}

const copyToSpare: Copy = (bytes) => {
  if (bytes.length > REUSED_BYTES_MAX) return bytes.slice();
  const copy = new Uint8Array(sparesFor(bytes).pop() ?? new ArrayBuffer(2 ** sizeClassOf(bytes)), 0, bytes.length);
  copy.set(bytes);
  return copy;
};

/** Takes back the buffer of an action of {@link reusingDecoder} that has succeeded. */
export function recycle(action: Action): void {
  const value = action.kind === 'commit' ? action.batches?.value : action.kind === 'writeSegment' ? action.value : undefined;
  if (value === undefined || value.length > REUSED_BYTES_MAX) return;
  const buffers = sparesFor(value);
  if (buffers.length < SPARES_MAX) buffers.push(value.buffer);
}

const batchesOf = (figures: Float64Array, value: Uint8Array, copy: Copy): Batches => ({
  first: figures[1]!,
  last: figures[2]!,
  checkpointed: figures[3]!,
  value: value.length > 0 ? copy(value) : undefined,
});

function actionOf(kind: Action['kind'], figures: Float64Array, value: Uint8Array, copy: Copy): Action {
  switch (kind) {
    case 'claim':
    case 'yield':
    case 'reportUnreadable':
      return { kind };
    case 'reserve':
      return { kind, bytes: figures[0]! };
    case 'load':
      return { kind, patienceMs: figures[0] };
    case 'commit':
      return { kind, job: figures[0] || undefined, batches: figures.length > 1 ? batchesOf(figures, value, copy) : undefined };
    case 'unload':
      return { kind, batches: batchesOf(figures, value, copy) };
    case 'listLeftovers':
      return { kind, checkpoint: figures[0]!, commits: figures[1] === 1 };
    case 'writeSegment':
      return { kind, location: locationAt(figures), value: copy(value) };
    case 'commitRoot':
      return { kind, generation: figures[0]!, batch: figures[1]!, commits: figures[2] === 1, value: value.slice() };
    case 'listGarbage':
      return {
        kind,
        retained: figures.length > 0 ? { roots: [...figures.subarray(0, -1)], batch: figures.at(-1)! } : undefined,
      };
    case 'deleteGarbage':
      return { kind, segments: locations(figures) };
  }
}

const decoder = (copy: Copy): OutputDecoder => ({
  action: (kind, id, figures, value) => [id, actionOf(kind, figures, value, copy)],
  event: (kind, job, flag) => ({ kind, job, isFinal: flag, isUnfinished: flag, isFull: flag }),
});

export const outputDecoder = /* @__PURE__ */ decoder((bytes) => bytes.slice());
/** Only for a log that has `releasesBytes`. */
export const reusingDecoder = /* @__PURE__ */ decoder(copyToSpare);
