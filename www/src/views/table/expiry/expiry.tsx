import { useEffect, useState } from 'preact/hooks';
import { visible } from '../../../data/plain-json.js';
import { keyNamesOf, type TableDescription } from '../../../data/table.js';
import { amount, count } from '../../../data/words.js';
import { Field } from '../../../parts/field.js';
import { Problem } from '../../../parts/problem.js';
import { useAction } from '../../../state/action.js';
import { createBackup } from '../../../state/backups.js';
import { backend } from '../../../state/connection.js';
import { useLatest } from '../../../state/latest.js';
import { sentenceOf } from '../../../state/notices.js';
import { call } from '../../../state/requests.js';
import { isMetered, supports } from '../../../state/target.js';
import type { Writer } from '../../../state/writer.js';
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
  const action = useAction('inline');
  const names = [...useSample(table).keys()].filter((name) => !keyNamesOf(table).includes(name));
  const isOn = Boolean(current);
  const attribute = current || typed;
  const preview = useSurvey(table, attribute);
  const latest = useLatest();
  const showError = (error: unknown) => {
    action.problem.value = sentenceOf(error);
  };
  const read = () =>
    latest(call('DescribeTimeToLive', { TableName }, region), ({ TimeToLiveDescription }) => {
      const { TimeToLiveStatus, AttributeName = '' } = TimeToLiveDescription as Readonly<Record<string, string>>;
      setCurrent(TimeToLiveStatus === 'ENABLED' || TimeToLiveStatus === 'ENABLING' ? AttributeName : '');
    }).catch(showError);
  useEffect(() => void read(), [TableName]);

  const update = async (writer: Writer, Enabled: boolean) => {
    await writer.change('UpdateTimeToLive', { TableName, TimeToLiveSpecification: { Enabled, AttributeName: attribute } });
    await read();
  };
  const turnOn = async (writer: Writer, backupArn: string | undefined) => {
    await update(writer, true);
    const backup = backupArn === undefined ? '' : `. The backup ${BACKUP_NAME} has all previous items`;
    return { text: `Turned on TTL for ${TableName}${backup}` };
  };
  const turnOff = (writer: Writer) => update(writer, false).then(() => ({ text: 'Turned off TTL', isQuiet: true }));
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    if (!supports('writes')) return;
    action.problem.value = undefined;
    if (isOn) void action.run({ table: TableName, label: 'Turning off TTL' }, turnOff);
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
        <Problem words={action.problem.value} />
        {supports('writes') && (
          <button type="submit" class={isOn ? undefined : 'main'} disabled={current === undefined} {...action.attributes}>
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
          task={{ table: TableName, label: 'Turning on TTL' }}
          title={`Turn on TTL for ${TableName}?`}
          words="Turn on TTL"
          backupName={BACKUP_NAME}
          backUp={(writer, name) => createBackup(writer, TableName, name)}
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
