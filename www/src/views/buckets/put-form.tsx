import { useState } from 'preact/hooks';
import type { TableDescription } from '../../data/table.js';
import { BackupChoice } from '../../parts/backup-choice.js';
import { createBackup } from '../../state/backups.js';
import { tableNamed } from '../../state/tables.js';
import { type FormProps, Submit, TableField, useJob, useTableChoice } from './form-parts.js';
import { Preview } from './preview.js';
import type { Format } from './sample.js';
import { SourceFields, useSource } from './source.js';

const BACKUP_NAME = 'before-bulk-put';
const READ: readonly Format[] = ['DYNAMODB_JSON', 'ION'];

/** Puts what a bucket holds into a table that is there. */
export function PutForm({ buckets, onBegun }: FormProps) {
  const [name, choose] = useTableChoice();
  const [hasBackup, setHasBackup] = useState(false);
  const looked = useSource(buckets);
  const { source, sample, format, compression, objects } = looked;
  const table = tableNamed(name);
  const isReadable = READ.includes(format);
  const job = useJob({ table: name, label: 'Starting a bulk put' }, async (writer) => {
    if (hasBackup) await createBackup(writer, name, BACKUP_NAME);
    await writer.change('StartBulkPutItems', {
      TableName: name,
      InputS3Configuration: {
        S3Bucket: source.bucket,
        ...(source.folder && { S3KeyPrefix: source.folder }),
        InputFormat: format,
        InputCompressionType: compression,
      },
      OutputS3Configuration: { OutputType: ['ERROR', 'CONDITION_CHECK_FAILURE'] },
    });
    onBegun();
  });
  return (
    <>
      <form onSubmit={job.submit}>
        <TableField table={name} onChoose={choose} />
        <SourceFields buckets={buckets} looked={looked} formats={isReadable ? READ : [...READ, format]} />
        {isReadable ? (
          <>
            <small>Items with the same key are overwritten.</small>
            <BackupChoice name={BACKUP_NAME} isChosen={hasBackup} onChange={setHasBackup} />
          </>
        ) : (
          <small class="problem">CSV can only be imported into a new table.</small>
        )}
        <Submit job={job} isReady={table !== undefined && isReadable && (objects?.count ?? 0) > 0}>
          Bulk put into {name}
        </Submit>
      </form>
      {table !== undefined && <Preview looked={looked} table={table as TableDescription} items={sample?.items ?? []} isThere />}
    </>
  );
}
