// Builds the engine's actions and events from what src/js/output.rs passes. The arrays are views of wasm memory.

import type { Action, Batches, OutputDecoder } from '../engine/stored-format.js';
import { locationAt, locations } from './segments.js';

const batchesOf = (figures: Float64Array, value: Uint8Array): Batches => ({
  first: figures[1]!,
  last: figures[2]!,
  checkpointed: figures[3]!,
  value: value.length > 0 ? value.slice() : undefined,
});

function actionOf(kind: Action['kind'], figures: Float64Array, value: Uint8Array): Action {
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
      return { kind, job: figures[0] || undefined, batches: figures.length > 1 ? batchesOf(figures, value) : undefined };
    case 'unload':
      return { kind, batches: batchesOf(figures, value) };
    case 'listLeftovers':
      return { kind, checkpoint: figures[0]!, commits: figures[1] === 1 };
    case 'writeSegment':
      return { kind, location: locationAt(figures), value: value.slice() };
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

export const outputDecoder: OutputDecoder = {
  action: (kind, id, figures, value) => [id, actionOf(kind, figures, value)],
  event: (kind, job, flag) => ({ kind, job, isFinal: flag, isUnfinished: flag, isFull: flag }),
};
