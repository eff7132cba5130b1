import { useEffect, useState } from 'preact/hooks';
import { visible } from '../../../data/plain-json.js';
import { keyNamesOf, type TableDescription } from '../../../data/table.js';
import { amount, count } from '../../../data/words.js';
import { Field } from '../../../parts/field.js';
import { Problem } from '../../../parts/problem.js';
import { createBackup } from '../../../state/backups.js';
import { backend } from '../../../state/connection.js';
import { useLatest } from '../../../state/latest.js';
import { sentenceOf, tell } from '../../../state/notices.js';
import { call, change } from '../../../state/requests.js';
import { isMetered, supports } from '../../../state/target.js';
import { ConfirmWithBackup } from '../backups/confirm-with-backup.js';
import { useSample } from '../sample.js';
import { Fates } from './fates.js';
import { ITEMS_MAX, type Survey, useSurvey } from './survey.js';
import './expiry.css';

const BACKUP_NAME = 'before-ttl';

/** The Time to Live (TTL) setting of a table, and a preview of its effect on the items. */
export function Expiry({ table }: { table: TableDescription }) {
  const { TableName } = table;
  const region = backend.value;
  /** The TTL attribute: empty while TTL is off, undefined until it is loaded. */
  const [current, setCurrent] = useState<string>();
  const [typed, setTyped] = useState('');
  const [isConfirming, setConfirming] = useState(false);
  const [problem, setProblem] = useState<string>();
  const names = [...useSample(table).keys()].filter((name) => !keyNamesOf(table).includes(name));
  const isOn = Boolean(current);
  const attribute = current || typed;
  const preview = useSurvey(table, attribute);
  const latest = useLatest();
  const showError = (error: unknown) => setProblem(sentenceOf(error));
  const read = () =>
    latest(call('DescribeTimeToLive', { TableName }, region), ({ TimeToLiveDescription }) => {
      const { TimeToLiveStatus, AttributeName = '' } = TimeToLiveDescription as Readonly<Record<string, string>>;
      setCurrent(TimeToLiveStatus === 'ENABLED' || TimeToLiveStatus === 'ENABLING' ? AttributeName : '');
    }).catch(showError);
  useEffect(() => void read(), [TableName]);

  const update = (Enabled: boolean) =>
    change('UpdateTimeToLive', { TableName, TimeToLiveSpecification: { Enabled, AttributeName: attribute } }, region);
  const turnOn = async (backupArn: string | undefined) => {
    await update(true);
    await read();
    const backup = backupArn === undefined ? '' : `. The backup ${BACKUP_NAME} has all previous items`;
    tell({ kind: 'done', text: `Turned on TTL for ${TableName}${backup}` });
  };
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    if (!supports('writes')) return;
    setProblem(undefined);
    if (isOn) update(false).then(read, showError);
    else setConfirming(true);
  };

  return (
    <div class="cards expiry">
      <form class="card" onSubmit={submit}>
        <h2>Time to Live (TTL): {current === undefined ? '…' : isOn ? 'on' : 'off'}</h2>
        <Field label="TTL attribute" hint="A Number with the expiration time in Unix epoch seconds">
          <input
            list="expiry-attributes"
            required
            readOnly={isOn}
            spellcheck={false}
            value={isOn ? visible(attribute) : typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        </Field>
        <datalist id="expiry-attributes">
          {names.map((name) => (
            <option key={name} value={name} />
          ))}
        </datalist>
        <p class="answer">DynamoDB deletes expired items within a few days, Snowglobe within five seconds.</p>
        <Problem words={problem} />
        {supports('writes') && (
          <button type="submit" class={isOn ? undefined : 'main'} disabled={current === undefined}>
            {isOn ? 'Turn off' : 'Turn on…'}
          </button>
        )}
      </form>
      {attribute !== '' && (
        <section class="card">
          <header class="row">
            <h2>{isOn ? 'Items by expiration time' : 'Preview'}</h2>
            <button type="button" class="small end" onClick={preview.refresh}>
              {isMetered() ? 'Scan' : 'Refresh'}
            </button>
          </header>
          {isMetered() && <small>Scans up to {count(ITEMS_MAX)} items, which consumes read capacity.</small>}
          {preview.problem !== undefined && <p class="problem">{preview.problem}</p>}
          {preview.survey !== undefined && <Fates table={table} survey={preview.survey} attribute={attribute} isOn={isOn} />}
        </section>
      )}
      {isConfirming && (
        <ConfirmWithBackup
          table={TableName}
          title={`Turn on TTL for ${TableName}?`}
          action="Turn on TTL"
          backupName={BACKUP_NAME}
          backUp={(name) => createBackup(TableName, name, region)}
          onConfirm={turnOn}
          onClose={() => setConfirming(false)}
        >
          Items whose <b>{visible(attribute)}</b> is in the past will be deleted. <Expired survey={preview.survey} /> TTL cannot
          be changed again for an hour.
        </ConfirmWithBackup>
      )}
    </div>
  );
}

/** How many items TTL would delete at once, as far as the preview has scanned. */
function Expired({ survey }: { survey: Survey | undefined }) {
  if (survey === undefined) return null;
  const { fates, read, isWhole } = survey;
  return (
    <b>
      Already expired: {amount(fates.due, 'item')} of {isWhole ? '' : 'the first '}
      {count(read)}.
    </b>
  );
}
