// Finds the functions that code can reach: those that it names, and those in the table. It refuses a body that does not end where
// its code ends.

import { joined, KIND, number, OPCODE, Reader, SECTION } from './binary.mjs';
import { skipImmediates, skipNumbers } from './instructions.mjs';

/** Instructions whose immediate is a function. */
const NAMING = new Set([OPCODE.call, OPCODE.returnCall, OPCODE.refFunc]);

/** Passes over the declarations of a body's locals; answers the reader, at the first instruction. */
export function atCode(body) {
  const reader = new Reader(body);
  reader.vector(() => skipNumbers(reader, 2));
  return reader;
}

/** The function indices in a body, each with its byte range. */
function references(body) {
  const found = [];
  const reader = atCode(body);
  while (!reader.done) {
    const opcode = reader.byte();
    if (NAMING.has(opcode)) found.push({ from: reader.at, index: reader.number(), to: reader.at });
    else skipImmediates(reader, opcode);
  }
  if (reader.at !== body.length) throw new Error('a body ends in the middle of an instruction');
  return found;
}

/** The indices of the functions that a body calls or takes references of. */
export const calls = (body) => new Set(references(body).map(({ index }) => index));

/** A body with each function index replaced by `moved(index)`. */
export function renumbered(body, moved) {
  const parts = [];
  let at = 0;
  for (const { from, index, to } of references(body)) {
    parts.push(body.subarray(at, from), number(moved(index)));
    at = to;
  }
  return joined([...parts, body.subarray(at)]);
}

/** The functions that a parsed module's table holds: code reaches them by pointer. */
export const pointedTo = (module) => module.get(SECTION.element).flatMap(({ functions }) => functions);

/** The functions that the host reaches by exports, and code by pointer. */
export function reachedFromOutside(module) {
  const exported = (module.get(SECTION.export) ?? []).filter(({ kind }) => kind === KIND.function);
  return new Set([...exported.map(({ index }) => index), ...pointedTo(module)]);
}
