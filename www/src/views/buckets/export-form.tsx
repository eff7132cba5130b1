import { useEffect, useState } from 'preact/hooks';
import { Field } from '../../parts/field.js';
import { Problem } from '../../parts/problem.js';
import { useAction } from '../../state/action.js';
import { useLatest } from '../../state/latest.js';
import { call } from '../../state/requests.js';
import { tableNamed } from '../../state/tables.js';
import { type FormProps, Submit, TableField, useJob, useTableChoice } from './form-parts.js';
import { FORMATS } from './sample.js';
import { BucketField } from './source.js';

/** Writes a table to a bucket. It reads the table, and changes nothing. */
export function ExportForm({ buckets, onBegun }: FormProps) {
  const [table, chooseTable] = useTableChoice();
  const [bucket, setBucket] = useState(buckets[0] ?? '');
  const [S3Prefix, setPrefix] = useState('');
  const [ExportFormat, setFormat] = useState('DYNAMODB_JSON');
  const [known, setKnown] = useState<{ readonly table: string; readonly hasRecovery: boolean }>();
  const hasRecovery = known?.table === table ? known.hasRecovery : undefined;
  const take = useLatest();
  const read = () =>
    take(call('DescribeContinuousBackups', { TableName: table }), (answer) =>
      setKnown({ table, hasRecovery: hasRecoveryIn(answer) }),
    );
  useEffect(() => {
    if (table !== '') read().catch(() => undefined);
  }, [table]);
  const job = useJob({ table, label: 'Starting an export' }, async (writer) => {
    const TableArn = tableNamed(table)?.TableArn;
    const input = { TableArn, S3Bucket: bucket, ExportFormat, ...(S3Prefix && { S3Prefix }) };
    await writer.change('ExportTableToPointInTime', input);
    onBegun();
  });
  const recovery = useAction('inline');
  const remember = () =>
    recovery.run({ table, label: 'Turning on PITR' }, async (writer) => {
      const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true };
      await writer.change('UpdateContinuousBackups', { TableName: table, PointInTimeRecoverySpecification });
      await read();
      return { text: 'Turned on PITR', isQuiet: true };
    });
  return (
    <form onSubmit={job.submit}>
      <TableField table={table} onChoose={chooseTable} />
      <BucketField buckets={buckets} bucket={bucket} onChoose={setBucket} />
      <Field label="Prefix" hint="The export creates its own folder under this prefix">
        <input
          value={S3Prefix}
          spellcheck={false}
          autocomplete="off"
          placeholder="optional"
          onInput={(event) => setPrefix(event.currentTarget.value)}
        />
      </Field>
      <Field label="Format">
        <select value={ExportFormat} onChange={(event) => setFormat(event.currentTarget.value)}>
          <option value="DYNAMODB_JSON">{FORMATS.DYNAMODB_JSON}</option>
          <option value="ION">{FORMATS.ION}</option>
        </select>
      </Field>
      {hasRecovery === false ? (
        <div class="advice">
          <p>An export requires point-in-time recovery (PITR), which is off for {table}.</p>
          <button type="button" {...recovery.attributes} onClick={() => void remember()}>
            Turn on PITR
          </button>
          <Problem words={recovery.problem.value} />
        </div>
      ) : (
        hasRecovery && <small>A full export of the table at the current time.</small>
      )}
      <Submit job={job} isReady={table !== '' && hasRecovery === true}>
        Export {table}
      </Submit>
    </form>
  );
}

function hasRecoveryIn({ ContinuousBackupsDescription }: Record<string, unknown>): boolean {
  const { PointInTimeRecoveryDescription: told } = ContinuousBackupsDescription as {
    readonly PointInTimeRecoveryDescription: { readonly LatestRestorableDateTime?: number };
  };
  return told.LatestRestorableDateTime !== undefined;
}
