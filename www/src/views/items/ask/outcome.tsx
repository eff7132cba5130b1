// The words below the line: how it is read and why so, how far that is, and what it cost.

import { amount, count } from '../../../data/words.js';
import { Keys } from '../../../parts/keyboard.js';
import { sentenceOf } from '../../../state/notices.js';
import type { Answer } from './answer.js';
import { type Condition, conditionsIn } from './clauses.js';
import type { Plan } from './plan.js';
import { hyphenatedIn } from './statement.js';
import { unsupportedReason } from './statement-support.js';
import type { Line } from './terms.js';
import './outcome.css';

const TONES: Readonly<Record<string, string>> = {
  GetItem: 'leaf',
  Query: 'ice',
  Scan: 'coral',
  SearchVectors: 'lilac',
};

interface PlannedProps {
  readonly text: string;
  readonly line: Line;
  readonly plan: Plan;
  readonly statement: 'read' | 'write' | undefined;
}

/** What pressing Enter would do with a line that is not asked yet. */
export function Planned({ text, line, plan, statement }: PlannedProps) {
  const unsupported = statement && unsupportedReason(statement);
  if (unsupported !== undefined) return <p class="outcome problem">{unsupported}</p>;
  // What stands at the end is still being typed.
  const misspelling = line.misspellings.find(({ to }) => to < text.trimEnd().length);
  if (statement === undefined && misspelling !== undefined) return <p class="outcome problem">{misspelling.advice}</p>;
  return (
    <p class="outcome">
      <Operation name={statement === undefined ? plan.operation : 'PartiQL'} />
      <span>{statement === undefined ? reasonOf(plan) : statement === 'write' ? 'Modifies the table' : ''}</span>
      <span>
        <Keys of="Enter" /> to run
      </span>
    </p>
  );
}

interface OutcomeProps {
  readonly answer: Answer;
  readonly onVia: (index: string) => void;
  readonly onRefresh: () => void;
}

/** What came of a line that was asked. */
export function Outcome({ answer, onVia, onRefresh }: OutcomeProps) {
  const { plan, reading, operation } = answer;
  const problem = reading.problem.value;
  if (problem !== undefined) {
    const hyphenated = hyphenatedIn(answer.asked.line);
    return (
      <p class="outcome problem" role="alert">
        {sentenceOf(problem)}
        {hyphenated !== undefined && `. Quote names that contain a hyphen: "${hyphenated}"`}
        {plan === undefined && /[“”‘’≤≥≠]/.test(answer.asked.line) && `. PartiQL requires straight quotes, and <=, >= or <>`}
      </p>
    );
  }
  const shortcut = plan?.shortcut;
  return (
    <p class="outcome">
      <Operation name={plan === undefined ? 'PartiQL' : operation} />
      {plan !== undefined && <span>{reasonOf(plan)}</span>}
      <Progress answer={answer} />
      {answer.isStale.value && (
        <span>
          The table has changed.{' '}
          <button type="button" class="link" onClick={onRefresh}>
            Refresh
          </button>
        </span>
      )}
      {shortcut !== undefined && (
        <span>
          A query on{' '}
          <button type="button" class="link" onClick={() => onVia(shortcut.index)}>
            {shortcut.index}
          </button>{' '}
          reads less, but omits {shortcut.lacks}
        </span>
      )}
    </p>
  );
}

function Operation({ name }: { name: string }) {
  return (
    <span class="tag" data-tone={TONES[name]}>
      {name}
    </span>
  );
}

/** How far the reading is. Screen readers say it, too. */
function Progress({ answer: { plan, reading, isWrite, isSortedHere } }: { answer: Answer }) {
  const state = reading.state.value;
  const read = reading.read.value;
  const unit = isWrite ? 'WCU' : 'RCU';
  const all = plan?.operation === 'Scan' ? Math.max(plan.table.ItemCount, read) : undefined;
  return (
    <>
      <b role="status">
        {isWrite && state === 'done' ? 'Done' : progressOf(reading.rows.value.length, read, all, state === 'done')}
      </b>
      <span>{amount(reading.units.value, unit, unit)}</span>
      {state === 'reading' && (
        <button type="button" class="link" onClick={() => reading.stop()}>
          Stop
        </button>
      )}
      {state === 'paused' && (
        <span>
          More items may follow.{' '}
          <button type="button" class="link" onClick={() => void reading.want(Number.POSITIVE_INFINITY)}>
            Load all
          </button>
        </span>
      )}
      {state === 'stopped' && isSortedHere && <span>Only these items are sorted</span>}
      {state === 'stopped' && (
        <button type="button" class="link" onClick={() => reading.goOn()}>
          Continue
        </button>
      )}
    </>
  );
}

function progressOf(found: number, read: number, all: number | undefined, isWhole: boolean): string {
  const isFiltered = found !== read;
  if (isWhole) return isFiltered ? `${amount(found, 'item')} returned, ${count(read)} scanned` : amount(found, 'item');
  const sofar = all === undefined ? `${count(read)} scanned so far` : `${count(read)} of ${count(all)} scanned`;
  return isFiltered ? `${count(found)} returned, ${sofar}` : sofar;
}

/** Why a plan reads as it does. */
function reasonOf({ table, index, keys, filters, rest, words, lacks }: Plan): string {
  const parts = keys.filter(({ name }) => name !== '').map((key) => roleOf(key, index ?? table));
  const later = [...filters, ...rest]
    .flatMap(conditionsIn)
    .map(({ name, label = name }) => label)
    .concat(words.map(({ word }) => `“${word}”`));
  if (later.length > 0) parts.push(`Filter: ${listed(later)}`);
  if (lacks !== undefined) parts.push(`Omits ${lacks}`);
  return [index?.IndexName ?? table.TableName, ...parts].join(' · ');
}

function roleOf({ name, label = name }: Condition, place: NonNullable<Plan['index']> | Plan['table']): string {
  const key = 'KeySchema' in place ? place.KeySchema.find(({ AttributeName }) => AttributeName === name) : undefined;
  if (key === undefined) return `Search condition: ${name}`;
  return `${key.KeyType === 'HASH' ? 'Partition' : 'Sort'} key: ${label}`;
}

function listed(names: readonly string[]): string {
  const all = [...new Set(names)];
  return all.length > 3 ? `${all.length} conditions` : all.join(', ');
}
