import { useState } from 'preact/hooks';
import { type Difference, differences } from '../../../data/changes.js';
import { contrast } from '../../../data/contrast.js';
import { itemWords, valueWords } from '../../../data/item-words.js';
import { isSameContent } from '../../../data/kv.js';
import { visible } from '../../../data/plain-json.js';
import { keyNamesOf, type TableDescription } from '../../../data/table.js';
import { useAction } from '../../../state/action.js';
import { address } from '../../../state/route.js';
import { idOf } from '../../items/grid/id.js';
import { bringBack } from './bring-back.js';
import type { Found } from './pairing.js';

export type Kind = 'deleted' | 'new' | 'modified';

const TONES = { deleted: 'coral', new: 'leaf', modified: 'lamp' } as const;
/** So many attributes are shown before somebody asks for all. */
const SHOWN = 3;
const LONGEST = 160;

export function kindOf({ was, is }: Found): Kind {
  if (was === undefined) return 'new';
  return is === undefined ? 'deleted' : 'modified';
}

/** True for an item that was brought back. */
export function isBack(table: TableDescription, { was, is }: Found): boolean {
  return was === undefined || is === undefined ? was === is : isSameContent(table, was, is);
}

interface FoundItemProps {
  readonly table: TableDescription;
  /** What it was like when the table was read, and now. */
  readonly read: Found;
  readonly found: Found;
  readonly kind: Kind;
}

/** An item that is not what it was: what differs, and a button that brings it back. */
export function FoundItem({ table, read, found, kind }: FoundItemProps) {
  const action = useAction('notice');
  const name = itemWords(table, found.key);
  const isAsItWas = isBack(table, found);
  const words = isAsItWas ? 'Restored' : found.was === undefined ? 'Delete' : 'Restore';
  const act = async () => {
    if (isAsItWas) return;
    await action.run({ table: table.TableName, label: `Restoring ${name}` }, (writer) => bringBack(writer, table, found));
  };
  return (
    <li data-testid="found" data-back={isAsItWas}>
      <span class="tag" data-tone={isAsItWas ? undefined : TONES[kind]}>
        {kind}
      </span>
      {found.is === undefined ? (
        <b>{name}</b>
      ) : (
        <a href={address(['table', table.TableName, 'items'], { item: idOf(table, found.key) })}>{name}</a>
      )}
      {/* What was brought back keeps its place: nothing below it moves. */}
      <Differing table={table} found={isAsItWas ? read : found} />
      {/* A button that is switched off would lose the focus. */}
      <button
        type="button"
        class={`small ${words === 'Delete' ? 'danger' : ''}`}
        aria-label={`${words}: ${name}`}
        aria-disabled={isAsItWas}
        {...action.attributes}
        onClick={() => void act()}
      >
        {words}
      </button>
    </li>
  );
}

/** The attributes that differ, each with what it was and what it is. Of an item that is on one side only, what it has. */
function Differing({ table, found: { was, is } }: { table: TableDescription; found: Found }) {
  const [isOpen, setIsOpen] = useState(false);
  const keys = keyNamesOf(table);
  const all = differences(was ?? {}, is ?? {}).filter(({ path }) => !keys.includes(path[0] ?? ''));
  const shown = isOpen ? all : all.slice(0, SHOWN);
  const isPair = was !== undefined && is !== undefined;
  return (
    <dl data-pair={isPair}>
      {shown.map((difference) => (
        <Attribute key={difference.path.join('.')} difference={difference} isPair={isPair} />
      ))}
      {all.length > SHOWN && (
        <button type="button" class="link small" aria-expanded={isOpen} onClick={() => setIsOpen(!isOpen)}>
          {isOpen ? 'Show less' : `${all.length - SHOWN} more`}
        </button>
      )}
    </dl>
  );
}

function Attribute({ difference: { path, was, wanted: is }, isPair }: { difference: Difference; isPair: boolean }) {
  const [before, after] = contrast([was, is], LONGEST);
  return (
    <div>
      <dt>{visible(path.join('.'))}</dt>
      {isPair ? (
        <dd>
          <del>{before}</del> <span aria-hidden="true">→</span> <ins>{after}</ins>
        </dd>
      ) : (
        <dd>{valueWords(was ?? is, LONGEST)}</dd>
      )}
    </div>
  );
}
