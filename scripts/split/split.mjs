// Splits the wasm module in two. A process needs the second part only for requests that few applications make. A runtime reads and checks a
// whole module before it runs any of it, and most processes never use half of Snowglobe's (docs/internals/build.md).
//
// Both parts start with every index of the whole module, and are pruned afterwards (prune.mjs). In the place of a function that the
// other part has, a part has one that calls it through the table:
//
//   primary                                   secondary, instantiated by `load` when a placeholder runs first
//     hot function: its code                    hot function: a trampoline, call_indirect to the primary's
//     cold function: a placeholder:             cold function: its code
//       load unless loaded, call_indirect       start: loaded = 1
//
// Imports come before functions among the indices, so that none can be added. Those that only cold functions call are of no use to the
// primary: each of them gives its place to `load`. What the secondary imports of the primary is named by a digest of the split: parts of
// two would ruin the memory they share.
//
// A primary can be split again, so that a process reads less before its first request. Its own parts then go together with its secondary.

import { createHash } from 'node:crypto';
import { constant, described, EMPTY_BLOCK, I32, KIND, MUTABLE, number, OPCODE, parsed, SECTION, written } from './binary.mjs';
import { calls, reachedFromOutside } from './calls.mjs';
import { pruned } from './prune.mjs';

/** What the loader provides to a primary, and to one that is split again; pkg-config/src/database/engine/wasm.ts says it too. */
const LOADER = { module: 'snowglobe:parts', name: 'load' };
const LOADER_OF_REST = { ...LOADER, name: 'loadRest' };
const FUNCTION_TABLE = 0;

/** A body without locals. */
const body = (...code) => new Uint8Array([0, ...code, OPCODE.end]);
const UNREACHABLE = body(OPCODE.unreachable);

/** The code that hands a function's parameters to the function at `slot` of the table. */
function callThroughTable(type, parameters, slot) {
  const gets = Array.from({ length: parameters }, (_, n) => [OPCODE.localGet, ...number(n)]).flat();
  return [...gets, ...constant(slot), OPCODE.callIndirect, ...number(type), ...number(FUNCTION_TABLE)];
}

/** The index of the type without parameters and results, which is added if there is none. */
function emptyType(types) {
  const found = types.findIndex(({ parameters, results }) => parameters.length + results.length === 0);
  return found >= 0 ? found : types.push({ parameters: [], results: [] }) - 1;
}

/** The loader's import that the primary of this module will have. */
const loaderFor = (module) => (isPrimary(module) ? LOADER_OF_REST : LOADER);
/** True for a module that was made by a split. Its secondary imports its table, and expects that of exactly this size. */
const isPrimary = (module) => module.get(SECTION.import).some((entry) => entry.module === LOADER.module);

/** The first slot of the table that no segment fills. */
const freeSlot = (module) => Math.max(0, ...module.get(SECTION.element).map(({ slot, functions }) => slot + functions.length));

/** Slots of the table for `functions`, from `first` on. */
const slotsFrom = (first, functions) => ({ first, of: new Map(functions.map((index, n) => [index, first + n])) });

/** An element segment that fills such slots. */
const segment = ({ first, of }) => ({ slot: first, functions: [...of.keys()] });

/** Names a split: the module and how it was parted, on which the slots depend. */
function digest(bytes, hot) {
  const indices = [...hot].sort((a, b) => a - b);
  return createHash('sha256').update(bytes).update(indices.join()).digest('hex').slice(0, 16);
}

/** What both parts are made of. */
function plan(bytes, hot, spareSlots) {
  const module = parsed(bytes);
  const imported = module.get(SECTION.import).length;
  const isHot = (index) => hot.has(index);
  const calledFrom = { hot: new Set(), cold: new Set() };
  for (const [n, code] of module.get(SECTION.code).entries()) {
    for (const callee of calls(code)) calledFrom[isHot(imported + n) ? 'hot' : 'cold'].add(callee);
  }
  // Exports and pointers lead into the primary, whatever they lead to.
  const reached = reachedFromOutside(module);
  for (const callee of calledFrom.hot) reached.add(callee);
  const functions = module.get(SECTION.function).map((type, n) => ({ index: imported + n, type }));
  const toSecondary = functions.filter(({ index }) => reached.has(index) && !isHot(index));
  const toPrimary = functions.filter(({ index }) => calledFrom.cold.has(index) && isHot(index));
  const table = module.get(SECTION.table)[FUNCTION_TABLE];
  const indices = (list) => list.map(({ index }) => index);
  const free = freeSlot(module);
  const placeholders = slotsFrom(free, indices(toSecondary));
  // The primary fills these. They are the last, so that it shows where free ones begin.
  const trampolines = slotsFrom(free + placeholders.of.size, indices(toPrimary));
  const used = trampolines.first + trampolines.of.size;
  if (isPrimary(module) && used > table.minimum) {
    const missingSlots = used - table.minimum;
    throw Object.assign(new Error(`a second split needs ${missingSlots} more spare slots`), { missingSlots });
  }
  const slots = Math.max(table.minimum, used + spareSlots);
  const tables = module.get(SECTION.table).with(FUNCTION_TABLE, { ...table, minimum: slots, maximum: slots });
  return {
    module,
    digest: digest(bytes, hot),
    functions,
    isHot,
    isReached: (index) => reached.has(index),
    trampolines,
    placeholders,
    tables,
    empty: emptyType(module.get(SECTION.type)),
  };
}

/** A part's code: a function's own where `own` says so, one that calls through the table where there is a slot, else nothing. */
function code({ module, functions }, own, slots, prefix = []) {
  const types = module.get(SECTION.type);
  const bodies = module.get(SECTION.code);
  return functions.map(({ index, type }, n) => {
    if (own(index)) return bodies[n];
    const slot = slots.of.get(index);
    return slot === undefined ? UNREACHABLE : body(...prefix, ...callThroughTable(type, types[type].parameters.length, slot));
  });
}

/** Under which names the primary exports what the secondary imports. */
function shared({ module, digest, tables }) {
  const entry = (kind, what) => (of, index) => ({
    name: `${digest}:${what}${index}`,
    kind,
    index,
    description: described[what](of),
  });
  return [
    ...tables.map(entry(KIND.table, 'table')),
    ...module.get(SECTION.memory).map(entry(KIND.memory, 'memory')),
    ...globals(module).map(entry(KIND.global, 'global')),
  ];
}

/** The module's globals and one more: whether the secondary is there. */
const globals = (module) => [
  ...module.get(SECTION.global),
  { type: I32, mutable: MUTABLE, value: new Uint8Array([...constant(0), OPCODE.end]) },
];
const loaded = (module) => number(module.get(SECTION.global).length);

function primary(planned) {
  const { module, isHot, isReached, trampolines, placeholders, tables, empty } = planned;
  const loader = { ...loaderFor(module), type: empty };
  const imports = module.get(SECTION.import).map((entry, index) => (isReached(index) ? entry : loader));
  const load = imports.indexOf(loader);
  if (load < 0) throw new Error('every import is called by hot functions: none can give its place to the loader');
  const ensureLoaded = [
    [OPCODE.globalGet, ...loaded(module), OPCODE.i32Eqz, OPCODE.if, EMPTY_BLOCK],
    [OPCODE.call, ...number(load), OPCODE.end],
  ].flat();
  return written(
    new Map(module)
      .set(SECTION.import, imports)
      .set(SECTION.table, tables)
      .set(SECTION.global, globals(module))
      .set(SECTION.export, [...module.get(SECTION.export), ...shared(planned)])
      .set(SECTION.element, [...module.get(SECTION.element), segment(trampolines)])
      .set(SECTION.code, code(planned, isHot, placeholders, ensureLoaded)),
  );
}

function secondary(planned) {
  const { module, functions, isHot, trampolines, placeholders, empty } = planned;
  const imports = module.get(SECTION.import);
  const ofPrimary = shared(planned).map(({ index, ...entry }) => ({ ...entry, module: LOADER.module }));
  const sayLoaded = body(...constant(1), OPCODE.globalSet, ...loaded(module));
  const part = new Map([
    [SECTION.type, module.get(SECTION.type)],
    [SECTION.import, [...imports, ...ofPrimary]],
    [SECTION.function, [...module.get(SECTION.function), empty]],
    [SECTION.start, Uint8Array.from(number(imports.length + functions.length))],
    [SECTION.element, [segment(placeholders)]],
    [SECTION.code, [...code(planned, (index) => !isHot(index), trampolines), sayLoaded]],
  ]);
  return written(pruned(part));
}

/**
 * Splits a module that has no start function. `hot` are the indices of the functions that the primary keeps. Its table has `spareSlots`, so
 * that it can be split again. For the same reason, only the secondary is pruned.
 * @throws Error when the module has something that is not understood, or a part would not be valid
 */
export function split(bytes, hot, spareSlots = 0) {
  const planned = plan(bytes, new Set(hot), spareSlots);
  const parts = { primary: primary(planned), secondary: secondary(planned) };
  for (const [part, content] of Object.entries(parts)) {
    if (!WebAssembly.validate(content)) throw new Error(`the ${part} module is not valid`);
  }
  return parts;
}
