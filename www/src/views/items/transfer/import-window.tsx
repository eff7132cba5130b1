// Asks for items, and shows what becomes of each before anything is written.
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { TableDescription } from '../../../data/table.js';
import { amount } from '../../../data/words.js';
import { Dialog } from '../../../parts/dialog.js';
import { useAction } from '../../../state/action.js';
import { sentenceOf } from '../../../state/notices.js';
import type { Outcome } from '../../../state/undo-history.js';
import type { Writer } from '../../../state/writer.js';
import type { Policy } from './fates.js';
import { type Look, lookAt } from './looking.js';
import { Preview } from './preview.js';
import { Putting, UNDO_MAX } from './putting.js';
import { SourceField } from './source-field.js';
import { type Choices, entriesOf, StoppedError } from './survey.js';
import './transfer.css';

/** Each look reads from the table: there is none while somebody types. */
const PAUSE_MS = 200;
const POLICIES = { stop: 'Stop', skip: 'Skip existing items', replace: 'Overwrite existing items' };

interface ImportWindowProps {
  readonly table: TableDescription;
  readonly onClose: () => void;
}

export function ImportWindow({ table, onClose }: ImportWindowProps) {
  const [file, setFile] = useState<File>();
  const [choices, setChoices] = useState<Choices>({});
  const [policy, setPolicy] = useState<Policy>('stop');
  const [look, setLook] = useState<Look>();
  const [problem, setProblem] = useState<string>();
  /** The bytes that were read, while something is on its way. */
  const [read, setRead] = useState<number>();
  const action = useAction('notice');
  const isWriting = action.isBusy.value;
  /** Another number for each thing that is done: what belongs to an earlier one stops. */
  const turn = useRef(0);
  useEffect(
    () => () => {
      turn.current += 1;
    },
    [],
  );

  // Before anybody can press Import: what was found in another file says nothing about this one.
  useLayoutEffect(() => setLook(undefined), [file]);
  useLayoutEffect(() => {
    turn.current += 1;
    const mine = turn.current;
    const isMine = () => mine === turn.current;
    setProblem(undefined);
    setRead(file && 0);
    if (file === undefined) return undefined;
    const progress = (bytes: number) => {
      if (isMine()) setRead(bytes);
      return isMine();
    };
    const start = () =>
      lookAt(table, file, choices, progress)
        .then(
          (found) => isMine() && setLook(found),
          (error: unknown) => isMine() && !(error instanceof StoppedError) && setProblem(sentenceOf(error)),
        )
        .finally(() => isMine() && setRead(undefined));
    const timer = setTimeout(() => void start(), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [file, choices]);

  const put = async (writer: Writer, { survey }: Look, source: File): Promise<Outcome> => {
    turn.current += 1;
    const mine = turn.current;
    const isStopped = () => mine !== turn.current;
    const putting = new Putting(table, writer, policy, survey.count);
    let failure: unknown;
    setRead(0);
    try {
      for await (const { entries, read: bytes } of entriesOf(source, survey)) {
        await putting.put(entries, isStopped);
        if (isStopped() || putting.conflict !== undefined) break;
        setRead(bytes);
      }
    } catch (error) {
      failure = error;
    }
    putting.end();
    const why = failure === undefined ? '' : `; then failed: ${sentenceOf(failure)}`;
    return {
      text: `${isStopped() ? 'Stopped. ' : ''}${putting.words}${why}`,
      isProblem: failure !== undefined || putting.refused > 0 || putting.conflict !== undefined,
      ...(putting.refusals && { list: putting.refusals }),
      undo: putting.written > 0 ? putting.undo : undefined,
    };
  };
  const write = async (found: Look, source: File) => {
    if (await action.run({ table: table.TableName, label: 'Importing items' }, (writer) => put(writer, found, source)))
      onClose();
  };

  const stop = () => {
    turn.current += 1;
    if (!isWriting) setFile(undefined);
  };
  // The types stay for the next file, but its numbers may have another format.
  const chooseFile = (next: File | undefined) => {
    setFile(next);
    setChoices({ ...choices, decimal: undefined });
  };
  const hasConflict = policy === 'stop' && look?.fates.some(({ conflict }) => conflict !== undefined);
  const isReady = look?.choices === choices && look.survey.doubt === undefined && !hasConflict;
  return (
    <Dialog title={`Import into ${table.TableName}`} isWide={true} onClose={onClose}>
      <div class="sheet">
        <SourceField file={file} kind={look?.survey.kind} isDisabled={isWriting} onFile={chooseFile} />
        {problem !== undefined && (
          <p class="problem" role="alert">
            {problem}
          </p>
        )}
        {read !== undefined && file !== undefined && (
          <div class="row">
            <progress value={read} max={file.size} aria-label={isWriting ? 'Imported' : 'Read'} />
            <small>{isWriting ? 'Importing…' : 'Reading…'}</small>
            <button type="button" class="small" onClick={stop}>
              Stop
            </button>
          </div>
        )}
        {look !== undefined && !isWriting && (
          <Preview table={table} look={look} policy={policy} choices={choices} onChoices={setChoices} />
        )}
        {look !== undefined && file !== undefined && !isWriting && (
          <div class="row">
            <div class="row" role="radiogroup" aria-labelledby="import-policy">
              <span id="import-policy" class={hasConflict ? 'problem' : undefined}>
                If a key has other content:
              </span>
              {Object.entries(POLICIES).map(([value, label]) => (
                <label key={value} class="row">
                  <input
                    type="radio"
                    name="import-policy"
                    checked={value === policy}
                    onChange={() => setPolicy(value as Policy)}
                  />
                  {label}
                </label>
              ))}
            </div>
            {look.survey.count > UNDO_MAX && <small>An import of more than {amount(UNDO_MAX, 'item')} cannot be undone.</small>}
            <button
              type="button"
              class="main end"
              disabled={!isReady || putCount(look, policy) === 0}
              onClick={() => void write(look, file)}
            >
              Import {amount(putCount(look, policy), 'item')}
            </button>
          </div>
        )}
      </div>
    </Dialog>
  );
}

/** How many items will be written, as far as was looked. */
function putCount({ fates, survey }: Look, policy: Policy): number {
  const skipped = fates.filter(({ kind }) => kind !== 'new' && (kind !== 'existing' || policy !== 'replace')).length;
  return survey.count - skipped;
}
