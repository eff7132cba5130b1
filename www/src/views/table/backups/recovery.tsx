import { useEffect, useRef, useState } from 'preact/hooks';
import type { Document } from '../../../backend/backend.js';
import type { TableDescription } from '../../../data/table.js';
import { amount, dateAndTime } from '../../../data/words.js';
import { Field } from '../../../parts/field.js';
import { CountInput } from '../../../parts/inputs.js';
import { useAction } from '../../../state/action.js';
import { backend } from '../../../state/connection.js';
import { sentenceOf } from '../../../state/notices.js';
import { regionTime } from '../../../state/region.js';
import { call } from '../../../state/requests.js';
import { isMetered, supports } from '../../../state/target.js';
import type { Writer } from '../../../state/writer.js';
import { Confirm } from './confirm.js';
import { type Known, Moment } from './moment.js';

/** Point-in-time recovery of a table. */
interface Setting {
  readonly days: number;
  /** What can be restored; undefined while recovery is off. */
  readonly range: Known | undefined;
}

const MOST_DAYS = 35;
/** The end of what can be restored follows the time. */
const EVERY_MS = 10_000;

/** Point-in-time recovery: on or off, how far back it reaches, and the moment to go back to. */
export function Recovery({ table: description }: { table: TableDescription }) {
  const { TableName: table } = description;
  const [setting, setSetting] = useState<Setting>();
  /** The period that somebody has written and not saved. */
  const [written, setWritten] = useState<number>();
  const days = written ?? setting?.days ?? MOST_DAYS;
  const action = useAction('inline');
  const problem = action.problem.value;
  /** Why what can be restored is not known. */
  const [trouble, setTrouble] = useState<string>();
  const [isLeaving, setIsLeaving] = useState(false);
  const place = backend.value;
  const requests = useRef(0);
  /** Takes the answer to the last request only: an earlier one may come late. */
  const take = async (ask: Promise<Document>) => {
    requests.current += 1;
    const request = requests.current;
    const answer = await ask;
    if (place === backend.value && request === requests.current) setSetting(settingIn(answer));
  };
  useEffect(() => {
    const read = async () => {
      try {
        await take(call('DescribeContinuousBackups', { TableName: table }, place));
        setTrouble(undefined);
      } catch (error) {
        setTrouble(sentenceOf(error));
      }
    };
    void read();
    if (isMetered()) return;
    const timer = setInterval(() => !document.hidden && void read(), EVERY_MS);
    return () => clearInterval(timer);
  }, [table, place]);

  const isOn = setting?.range !== undefined;
  const set = async (writer: Writer, PointInTimeRecoveryEnabled: boolean) => {
    const PointInTimeRecoverySpecification = {
      PointInTimeRecoveryEnabled,
      ...(PointInTimeRecoveryEnabled && { RecoveryPeriodInDays: days }),
    };
    await take(writer.change('UpdateContinuousBackups', { TableName: table, PointInTimeRecoverySpecification }));
    // Another one may be written already.
    setWritten((now) => (now === written ? undefined : now));
    return { text: PointInTimeRecoveryEnabled ? `Set PITR to ${amount(days, 'day')}` : 'Turned off PITR', isQuiet: true };
  };
  return (
    <section class="card">
      <h2>Point-in-time recovery (PITR): {isOn ? `on, ${amount(setting.days, 'day')}` : setting ? 'off' : '…'}</h2>
      {setting?.range === undefined ? (
        <p class="answer">With PITR, you can restore the table to any second of the recovery period.</p>
      ) : supports('writes') ? (
        <Moment table={description} range={setting.range} />
      ) : (
        <p class="answer">
          Restorable from {dateAndTime(setting.range.first * 1_000)} to {dateAndTime(setting.range.last * 1_000)}.
        </p>
      )}
      {trouble !== undefined && <p class="problem">{trouble}</p>}
      {supports('writes') && (
        <form
          class="period"
          onSubmit={(event) => {
            event.preventDefault();
            void action.run({ table, label: 'Setting PITR' }, (writer) => set(writer, true));
          }}
        >
          <Field label="Recovery period (days)" problem={problem}>
            <CountInput value={days} max={MOST_DAYS} onInput={setWritten} />
          </Field>
          {isOn ? (
            <>
              <button type="submit" disabled={days === setting.days} {...action.attributes}>
                Save period
              </button>
              <button type="button" class="danger" onClick={() => setIsLeaving(true)}>
                Turn off…
              </button>
            </>
          ) : (
            <button type="submit" class="main" disabled={setting === undefined} {...action.attributes}>
              Turn on
            </button>
          )}
        </form>
      )}
      {isLeaving && (
        <Confirm
          title="Turn off PITR?"
          words="Turn off"
          task={{ table, label: 'Turning off PITR' }}
          onConfirm={(writer) => set(writer, false)}
          onClose={() => setIsLeaving(false)}
        >
          The table's recovery history is deleted. On-demand backups are kept.
        </Confirm>
      )}
    </section>
  );
}

function settingIn({ ContinuousBackupsDescription }: Document): Setting {
  const { PointInTimeRecoveryDescription: found } = ContinuousBackupsDescription as {
    readonly PointInTimeRecoveryDescription: {
      readonly RecoveryPeriodInDays?: number;
      readonly EarliestRestorableDateTime?: number;
      readonly LatestRestorableDateTime?: number;
    };
  };
  const { RecoveryPeriodInDays: days = MOST_DAYS, EarliestRestorableDateTime: first, LatestRestorableDateTime: last } = found;
  if (first === undefined || last === undefined) return { days, range: undefined };
  // The second that is running has no end yet.
  const now = Math.floor(regionTime() / 1_000) - 1;
  return { days, range: { first, last, now: Math.max(now, last) } };
}
