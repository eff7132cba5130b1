// The first items of an import, and what becomes of each.
import { itemWords } from '../../../data/item-words.js';
import { cellText, visible } from '../../../data/plain-json.js';
import type { TableDescription } from '../../../data/table.js';
import { count } from '../../../data/words.js';
import { Segments } from '../../../parts/segments.js';
import type { Fate, Policy } from './fates.js';
import type { Look } from './looking.js';
import { type PreviewRow, PreviewTable } from './preview-table.js';
import type { Choices } from './survey.js';

const SHOWN = 50;
/** Numbers with each sign before their decimals. */
const WRITTEN = { '.': '1,234.5', ',': '1.234,5' };

interface PreviewProps {
  readonly table: TableDescription;
  readonly look: Look;
  readonly policy: Policy;
  readonly choices: Choices;
  readonly onChoices: (choices: Choices) => void;
}

export function Preview({ table, look, policy, choices, onChoices }: PreviewProps) {
  const { entries, fates, notes, survey } = look;
  const { columns, doubt } = survey;
  const outcomes = fates.map((fate) => outcomeOf(fate, policy));
  const sums = new Map<string, { readonly tone: string; readonly sum: number }>();
  for (const { words, tone } of outcomes) sums.set(words, { tone, sum: (sums.get(words)?.sum ?? 0) + 1 });
  const rows = entries
    .map((entry, index): PreviewRow => {
      const { tag, tone } = outcomes[index] as Outcome;
      const { kind, conflict } = fates[index] as Fate;
      const problem = entry.fault ?? (policy === 'stop' || (policy === 'skip' && kind === 'duplicate') ? conflict : undefined);
      return {
        entry,
        tag: (
          <span class="tag" data-tone={tone}>
            {tag}
          </span>
        ),
        problem: problem && visible(`Line ${entry.line}: ${problem}`),
      };
    })
    // What will not be put is worth a look before all else.
    .sort((one, other) => Number(other.problem !== undefined) - Number(one.problem !== undefined))
    .slice(0, SHOWN);
  const asksDecimal = doubt?.isDecimal || choices.decimal !== undefined;
  return (
    <div class="preview">
      {(doubt !== undefined || asksDecimal) && (
        <div class="row">
          {doubt !== undefined && (
            <span role="alert">
              {doubt.text} Select {doubt.isDecimal && 'the number format, or '}the column's type.
            </span>
          )}
          {asksDecimal && (
            <Segments
              label="Number format"
              choices={WRITTEN}
              chosen={choices.decimal}
              onChoose={(decimal) => onChoices({ ...choices, decimal })}
            />
          )}
        </div>
      )}
      <p class="row" data-testid="fates">
        {entries.length < survey.count && <small>Of the first {count(entries.length)}:</small>}
        {entries.length === 0 && 'The file contains no items.'}
        {[...sums].map(([words, { tone, sum }]) => (
          <span key={words} class="tag" data-tone={tone}>
            {count(sum)} {words}
          </span>
        ))}
      </p>
      {notes.map((note) => (
        <small key={note}>{note}</small>
      ))}
      {columns === undefined ? (
        <ul>
          {rows.map((row, index) => (
            <PreviewEntry key={index} table={table} row={row} />
          ))}
        </ul>
      ) : (
        <PreviewTable
          columns={columns}
          rows={rows}
          types={choices.types ?? {}}
          onType={(name, type) => onChoices({ ...choices, types: { ...choices.types, [name]: type } })}
        />
      )}
    </div>
  );
}

interface Outcome {
  /** For one item, and for how many it is so. */
  readonly tag: string;
  readonly words: string;
  readonly tone: string;
}

const NEW = { tag: 'new', words: 'new', tone: 'leaf' };
const INVALID = { tag: 'invalid', words: 'invalid', tone: 'coral' };
/** `equal` is for an item without a conflict, unless it is replaced. */
const OUTCOMES = {
  existing: {
    equal: { tag: 'skip', words: 'already in the table', tone: '' },
    stop: { tag: 'conflict', words: 'existing, with other content', tone: 'coral' },
    skip: { tag: 'skip', words: 'existing: skipped', tone: '' },
    replace: { tag: 'overwrite', words: 'existing: overwritten', tone: 'lamp' },
  },
  duplicate: {
    equal: { tag: 'skip', words: 'repeated: skipped', tone: '' },
    stop: { tag: 'conflict', words: 'with a duplicate key', tone: 'coral' },
    skip: { tag: 'skip', words: 'with a duplicate key: skipped', tone: 'lamp' },
    replace: { tag: 'overwrite', words: 'with a duplicate key: the last row stays', tone: 'lamp' },
  },
};

function outcomeOf({ kind, conflict }: Fate, policy: Policy): Outcome {
  if (kind === 'new' || kind === 'faulty') return kind === 'new' ? NEW : INVALID;
  return OUTCOMES[kind][conflict === undefined && policy !== 'replace' ? 'equal' : policy];
}

function PreviewEntry({ table, row: { entry, tag, problem } }: { table: TableDescription; row: PreviewRow }) {
  const { item } = entry;
  return (
    <li>
      {tag}
      {problem === undefined ? (
        <>
          <b>{item && itemWords(table, item)}</b>
          <small>{item && cellText({ M: item }).slice(0, 300)}</small>
        </>
      ) : (
        <span>{problem}</span>
      )}
    </li>
  );
}
