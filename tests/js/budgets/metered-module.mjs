// Counts the instructions that the wasm module executes, and the calls into it.

import { constant, joined, KIND, MUTABLE, number, OPCODE, parsed, SECTION, written } from '../../../scripts/wasm/binary.mjs';
import { atCode } from '../../../scripts/wasm/calls.mjs';
import { skipImmediates } from '../../../scripts/wasm/instructions.mjs';

const [I64, I64_CONST, I64_ADD] = [0x7e, 0x42, 0x7c];
/** A basic block ends with loop, if, else, end, br, br_if, br_table or return. */
const BLOCK_ENDS = new Set([0x03, 0x04, 0x05, 0x0b, 0x0c, 0x0d, 0x0e, 0x0f]);

/** Makes each basic block add its length to a global, whose index is given as bytes. */
function meteredBody(body, global) {
  const reader = atCode(body);
  const parts = [body.subarray(0, reader.at)];
  for (let [start, length] = [reader.at, 1]; !reader.done; length += 1) {
    const opcode = reader.byte();
    skipImmediates(reader, opcode);
    if (!BLOCK_ENDS.has(opcode)) continue;
    const increment = [
      OPCODE.globalGet,
      ...global,
      I64_CONST,
      ...constant(length).slice(1),
      I64_ADD,
      OPCODE.globalSet,
      ...global,
    ];
    parts.push(increment, body.subarray(start, reader.at));
    [start, length] = [reader.at, 0];
  }
  return joined(parts);
}

/** Returns the module with the exported counter `instructions`. */
export function metered(bytes) {
  const module = parsed(bytes);
  const index = module.get(SECTION.global).push({ type: I64, mutable: MUTABLE, value: [I64_CONST, 0, OPCODE.end] }) - 1;
  module.get(SECTION.export).push({ name: 'instructions', kind: KIND.global, index });
  module.set(
    SECTION.code,
    module.get(SECTION.code).map((body) => meteredBody(body, number(index))),
  );
  return written(module);
}

/** Returns a function that reads the counts of the next instance, which must be of a metered module. */
export function watchInstance() {
  const { Instance } = WebAssembly;
  let [calls, counter] = [0, undefined];
  const counting =
    (call) =>
    (...args) => {
      calls += 1;
      return call(...args);
    };
  WebAssembly.Instance = class {
    constructor(module, imports) {
      const { exports } = new Instance(module, imports);
      WebAssembly.Instance = Instance;
      counter = exports.instructions;
      this.exports = { ...exports };
      for (const [name, value] of Object.entries(exports))
        if (typeof value === 'function') this.exports[name] = counting(value);
    }
  };
  return () => ({ calls, instructions: Number(counter.value) });
}
