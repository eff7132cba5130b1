// The first items that a job would read, and what becomes of each.
import { useEffect, useState } from 'preact/hooks';
import type { Item } from '../../backend/backend.js';
import { itemWords, valueWords } from '../../data/item-words.js';
import { visible } from '../../data/plain-json.js';
import { keyNamesOf, type TableDescription } from '../../data/table.js';
import { amount, count } from '../../data/words.js';
import { entryOf } from '../items/transfer/entry.js';
import { type Fate, fatesOf } from '../items/transfer/fates.js';
import type { Looked } from './source.js';

const SHOWN = 12;
const WORDS: Readonly<Record<Fate['kind'], readonly [words: string, tone: string]>> = {
  new: ['new', 'leaf'],
  existing: ['replaces', 'lamp'],
  duplicate: ['duplicate', 'coral'],
  faulty: ['invalid', 'coral'],
};

interface PreviewProps {
  readonly looked: Looked;
  readonly table: TableDescription;
  readonly items: readonly Item[];
  /** Whether the table is there already, and may have these items. */
  readonly isThere?: boolean;
}

export function Preview({ looked: { objects, sample, format, change }, table, items, isThere = false }: PreviewProps) {
  const entries = items.map((item, place) => entryOf(table, place + 1, item));
  const faulty = entries.filter(({ fault }) => fault !== undefined);
  const fates = useFates(isThere ? table : undefined, items);
  if (objects === undefined) return null;
  const { first, keys } = objects;
  const list = keys.map((key) => /^(.*\/)manifest-summary\.json$/.exec(key)?.[1]).find((folder) => folder !== undefined);
  return (
    <section class="card sample" aria-label="Preview">
      <h2>{first === undefined ? 'No objects' : `First of ${amount(objects.count, 'object')}`}</h2>
      {first === undefined && <p class="quiet">No object under this prefix has any data. Enter another prefix.</p>}
      {first !== undefined && <small>{visible(first.key)}</small>}
      {list !== undefined && (
        <div class="advice">
          <p class="problem">This prefix includes the manifest files of an export, which contain no items.</p>
          <button type="button" class="small" onClick={() => change({ folder: `${list}data/` })}>
            Use the data folder
          </button>
        </div>
      )}
      {format === 'ION' && <p class="quiet">No preview is available for Ion.</p>}
      {sample?.fault !== undefined && <p class="problem">{sample.fault}</p>}
      {faulty[0] !== undefined && (
        <p class="problem">
          {count(faulty.length)} of the first {amount(items.length, 'item')} {faulty.length === 1 ? 'is' : 'are'} invalid. Item{' '}
          {faulty[0].line}: {visible(faulty[0].fault ?? '')}
        </p>
      )}
      <ul>
        {entries.slice(0, SHOWN).map(({ line, item = {}, fault }, place) => {
          const fate = fault === undefined ? (isThere ? fates?.[place]?.kind : 'new') : 'faulty';
          const [words, tone] = fate === undefined ? ['…', ''] : WORDS[fate];
          return (
            <li key={line}>
              <span class="tag" data-tone={tone}>
                {words}
              </span>
              <b>{itemWords(table, item)}</b>
              <small>{restWords(table, item)}</small>
            </li>
          );
        })}
      </ul>
    </section>
  );
}

function restWords(table: TableDescription, item: Item): string {
  const keys = keyNamesOf(table);
  const rest = Object.entries(item).filter(([name]) => !keys.includes(name));
  return rest.map(([name, value]) => `${visible(name)} ${valueWords(value, 40)}`).join(' · ');
}

/** What a put would do with each item. */
function useFates(table: TableDescription | undefined, items: readonly Item[]): readonly Fate[] | undefined {
  const [fates, setFates] = useState<readonly Fate[]>();
  const names = JSON.stringify(items.slice(0, SHOWN));
  useEffect(() => {
    let isLeft = false;
    setFates(undefined);
    if (table === undefined) return;
    const entries = items.slice(0, SHOWN).map((item, place) => entryOf(table, place, item));
    fatesOf(table, entries).then(
      (found) => !isLeft && setFates(found),
      () => undefined,
    );
    return () => {
      isLeft = true;
    };
  }, [table?.TableName, names]);
  return fates;
}
