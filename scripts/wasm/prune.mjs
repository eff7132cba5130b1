// Removes the unreachable functions and imports of a module, and renumbers the rest.

import { KIND, number, Reader, SECTION } from './binary.mjs';
import { calls, reachedFromOutside, renumbered } from './calls.mjs';

/**
 * Takes and returns a parsed module. Its function imports must precede the other imports. `order` lists the positions of all bodies in
 * the order that they are to have.
 */
export function pruned(module, order = [...module.get(SECTION.code).keys()]) {
  const imports = module.get(SECTION.import);
  const imported = imports.filter(({ kind = KIND.function }) => kind === KIND.function).length;
  const bodies = module.get(SECTION.code);
  const start = module.has(SECTION.start) ? new Reader(module.get(SECTION.start)).number() : undefined;

  const reached = reachedFromOutside(module);
  if (start !== undefined) reached.add(start);
  // The iteration includes the elements that it adds.
  for (const index of reached) if (index >= imported) for (const callee of calls(bodies[index - imported])) reached.add(callee);

  const all = [...Array(imported).keys(), ...order.map((n) => imported + n)];
  const indices = new Map(all.filter((index) => reached.has(index)).map((index, n) => [index, n]));
  const moved = (index) => indices.get(index);
  const kept = (list) => order.filter((n) => reached.has(imported + n)).map((n) => list[n]);
  const exported = (entry) => (entry.kind === KIND.function ? { ...entry, index: moved(entry.index) } : entry);
  const segment = ({ slot, functions }) => ({ slot, functions: functions.map(moved) });
  return new Map([
    ...module,
    [SECTION.import, imports.filter((_, index) => index >= imported || reached.has(index))],
    [SECTION.function, kept(module.get(SECTION.function))],
    [SECTION.export, module.get(SECTION.export)?.map(exported)],
    [SECTION.start, start === undefined ? undefined : Uint8Array.from(number(moved(start)))],
    [SECTION.element, module.get(SECTION.element).map(segment)],
    [SECTION.code, kept(bodies).map((body) => renumbered(body, moved))],
  ]);
}
