// An item as a tree: each attribute with its name, its type and a field.
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { AttributeValue, Item } from '../../../backend/backend.js';
import { isKvTable, KV_ATTRIBUTES, KV_INTERNAL, kvLabel, pathLabel } from '../../../data/kv.js';
import { keyNamesOf } from '../../../data/table.js';
import { branchAt, branchesOf, memberType, renamed, typeOfValue, withBranch } from '../../../data/tree.js';
import { supports } from '../../../state/target.js';
import { Branch } from './branch.js';
import type { Editing } from './editing.js';
import './tree.css';

/** How many attributes are drawn before somebody asks for more. */
const SHOWN = 100;

/** What the branches of a tree have in common. */
export interface Trunk {
  /** The name of the item's draft. */
  readonly draft: string;
  readonly keys: readonly string[];
  /** True for an item of a key-value store. */
  readonly isKv: boolean;
  /** A path as it is shown. */
  readonly label: (path: readonly string[]) => string;
  /** The places of what differs from the table, and those that they are in; true for the first. */
  readonly marks: ReadonlyMap<string, boolean>;
  readonly set: (path: readonly string[], value: AttributeValue | undefined) => void;
  /** Gives an attribute another name. False if another one has it: then saving waits for a better one. */
  readonly rename: (path: readonly string[], next: string) => boolean;
  /** What was typed as the name of an attribute and cannot be its name. */
  readonly misnamed: ReadonlyMap<string, string>;
}

export function Tree({ editing }: { editing: Editing }) {
  const changed = JSON.stringify(editing.wanted.value.map(({ path }) => path));
  // As long as the same attributes differ, only the branch in which somebody types is drawn again.
  const misnamed = editing.misnamed.value;
  const trunk = useMemo(() => trunkOf(editing), [editing, changed, misnamed]);
  return (
    <div class="tree">
      <Branches trunk={trunk} path={[]} value={{ M: trunk.isKv ? kvAttributesOf(editing, trunk) : editing.item.value }} />
    </div>
  );
}

/** Key, value and expiry come first. What saving derives is hidden, unless it was edited, or is the only expiry. */
function kvAttributesOf({ item, read }: Editing, { marks }: Trunk): Item {
  const isDerived = (name: string) =>
    KV_INTERNAL.includes(name) && !marks.has(markOf([name])) && (name !== 'expires' || read.value?.['expiresMs'] !== undefined);
  const rankOf = (name: string) => [...KV_ATTRIBUTES.keys(), name].indexOf(kvLabel(name));
  const shown = Object.entries(item.value).filter(([name]) => !isDerived(name));
  return Object.fromEntries(shown.sort(([one], [other]) => rankOf(one) - rankOf(other)));
}

function trunkOf(editing: Editing): Trunk {
  const { table } = editing;
  const isKv = isKvTable(table);
  const marks = new Map<string, boolean>();
  for (const { path } of editing.wanted.peek()) {
    for (let depth = 1; depth < path.length; depth += 1) marks.set(markOf(path.slice(0, depth)), false);
    marks.set(markOf(path), true);
  }
  const set: Trunk['set'] = (path, value) => {
    const next = withBranch({ M: editing.item.peek() }, path, value);
    editing.edit(next['M'] as Item, stillMisnamed(editing.misnamed.peek(), next));
  };
  const rename: Trunk['rename'] = (path, typed) => {
    const map = path.slice(0, -1);
    const next = (isKv && map.length === 0 && KV_ATTRIBUTES.get(typed)) || typed;
    const holder = branchAt({ M: editing.item.peek() }, map);
    const name = path.at(-1) ?? '';
    // A field that goes loses the focus once more.
    if (!Object.hasOwn(holder['M'] as Item, name)) return true;
    const others = new Map(editing.misnamed.peek());
    others.delete(markOf(path));
    const isTaken = next !== name && (next === '' || Object.hasOwn(holder['M'] as Item, next));
    editing.misnamed.value = isTaken ? others.set(markOf(path), typed) : others;
    if (!isTaken && next !== name) set(map, renamed(holder, name, next));
    return !isTaken;
  };
  const label: Trunk['label'] = (path) => pathLabel(table, path);
  return { draft: editing.name, keys: keyNamesOf(table), isKv, label, marks, misnamed: editing.misnamed.peek(), set, rename };
}

/** Names that cannot be given are typed anew, or go with their attribute. */
function stillMisnamed(misnamed: ReadonlyMap<string, string>, item: AttributeValue): ReadonlyMap<string, string> {
  if (misnamed.size === 0) return misnamed;
  const isThere = (path: readonly string[]) => {
    const holder = branchAt(item, path.slice(0, -1));
    return branchesOf(holder).some(([name]) => name === path.at(-1));
  };
  return new Map([...misnamed].filter(([mark]) => isThere(JSON.parse(mark) as string[])));
}

export function markOf(path: readonly string[]): string {
  return JSON.stringify(path);
}

const NEW: Readonly<Record<string, AttributeValue>> = { S: { S: '' }, N: { N: '' }, B: { B: '' } };

/** What a map, a list or a set holds, and the way to add to it. */
export function Branches({ trunk, path, value }: { trunk: Trunk; path: readonly string[]; value: AttributeValue }) {
  const [shown, setShown] = useState(SHOWN);
  const end = useRef<HTMLButtonElement>(null);
  const hasAdded = useRef(false);
  const branches = branchesOf(value);
  const type = typeOfValue(value);
  // Whoever has added something goes on with its name.
  useLayoutEffect(() => {
    if (!hasAdded.current) return;
    hasAdded.current = false;
    const field = end.current?.previousElementSibling?.querySelector<HTMLInputElement>('input, textarea');
    field?.focus();
    field?.select();
  });
  const add = () => {
    hasAdded.current = true;
    setShown(Number.POSITIVE_INFINITY);
    trunk.set([...path, type === 'M' ? freeName(branches) : String(branches.length)], NEW[memberType(type) ?? 'S']);
  };
  const one = type === 'M' ? 'attribute' : 'element';
  return (
    <>
      {branches.slice(0, shown).map(([name, inner], place) => (
        <Branch key={type === 'M' ? name : place} trunk={trunk} within={type} path={[...path, name]} value={inner} />
      ))}
      {branches.length > shown && (
        <button type="button" class="link more" onClick={() => setShown(shown + 10 * SHOWN)}>
          {branches.length - shown} more
        </button>
      )}
      {supports('writes') && (
        <button ref={end} type="button" class="link grow" style={{ '--depth': path.length }} onClick={add}>
          Add {one}
          {path.length > 0 && <span class="unseen"> to {trunk.label(path)}</span>}
        </button>
      )}
    </>
  );
}

function freeName(branches: readonly (readonly [string, unknown])[]): string {
  const names = new Set(branches.map(([name]) => name));
  let number = 1;
  while (names.has(`attribute${number}`)) number += 1;
  return `attribute${number}`;
}
