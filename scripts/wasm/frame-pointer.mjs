// Gives the frame pointer the same local index in all functions, so that their accesses to the stack compress alike.

import { I32, joined, number, OPCODE, Reader, vector } from './binary.mjs';
import { skipImmediates } from './instructions.mjs';

/** Few functions have more parameters. */
const FRAME_POINTER = 5;
const LOCAL_ACCESSES = new Set([0x20, 0x21, 0x22]);

/** Permutes the locals of a body. One with too few gets unused ones, for which an optimizing compiler generates nothing. */
export function withFixedFramePointer(body, parameterCount) {
  const reader = new Reader(body);
  const types = reader.vector(() => Array(reader.number()).fill(reader.byte())).flat();
  const start = reader.at;
  const accesses = localAccesses(reader).filter(({ index }) => index >= parameterCount);
  const locals = types.map((type, n) => ({ type, index: parameterCount + n })).sort((a, b) => b.type - a.type);
  // A prologue derives the frame pointer from the stack pointer, which is a global.
  const pointer = body[start] === OPCODE.globalGet ? locals.find(({ index }) => index === accesses[0]?.index) : undefined;
  if (pointer?.type === I32) {
    const position = Math.max(FRAME_POINTER - parameterCount, 0);
    locals.splice(locals.indexOf(pointer), 1);
    for (let n = 0; n < position; n += 1) if (locals[n]?.type !== I32) locals.splice(n, 0, { type: I32 });
    locals.splice(position, 0, pointer);
  }
  const moved = new Map(locals.map(({ index }, n) => [index, parameterCount + n]));
  const parts = declarations(locals);
  let at = start;
  for (const { from, index, to } of accesses) {
    parts.push(body.subarray(at, from), number(moved.get(index)));
    at = to;
  }
  return joined([...parts, body.subarray(at)]);
}

/** The indices of `local.get`, `local.set` and `local.tee`, each with its byte range. */
function localAccesses(reader) {
  const found = [];
  while (!reader.done) {
    const opcode = reader.byte();
    if (LOCAL_ACCESSES.has(opcode)) found.push({ from: reader.at, index: reader.number(), to: reader.at });
    else skipImmediates(reader, opcode);
  }
  return found;
}

/** The locals must be grouped by type. */
function declarations(locals) {
  const counts = new Map();
  for (const { type } of locals) counts.set(type, (counts.get(type) ?? 0) + 1);
  return vector([...counts].map(([type, count]) => [...number(count), type]));
}
