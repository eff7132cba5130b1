import { useState } from 'preact/hooks';
import type { TableDescription } from '../../data/table.js';
import type { TableRequest } from '../../data/table-request.js';
import { Field } from '../../parts/field.js';
import { RESOURCE_NAME } from '../../parts/inputs.js';
import { nameFor } from '../../state/backups.js';
import { route } from '../../state/route.js';
import { tableNamed } from '../../state/tables.js';
import { TableKeyFields } from '../table/keys/table-key-fields.js';
import { type FormProps, Submit, useJob } from './form-parts.js';
import { guessed, likeTable } from './guess.js';
import { Preview } from './preview.js';
import { type Format, typed } from './sample.js';
import { formatOptions, SourceFields, useSource } from './source.js';

const READ: readonly Format[] = ['DYNAMODB_JSON', 'CSV', 'ION'];

/** Makes a new table of what a bucket holds. */
export function ImportForm({ buckets, onBegun }: FormProps) {
  const looked = useSource(buckets);
  const { source, sample, format, compression, objects } = looked;
  const model = tableNamed(route.value.query['table']);
  const [written, setName] = useState<string>();
  const name = written ?? (model === undefined ? '' : nameFor(model.TableName, 'imported'));
  const [keys, setKeys] = useState<TableRequest>();
  const names = [...new Set(sample?.items.flatMap((item) => Object.keys(item)))];
  const request = { ...(keys ?? (model ? likeTable(model) : guessed(sample?.items ?? []))), TableName: name };
  const job = useJob({ table: name, label: 'Starting an import' }, async (writer) => {
    // Once the table is there, another name would be free. Pressing twice must not import twice.
    setName(name);
    await writer.change('ImportTable', {
      // Not `crypto.randomUUID()`, which needs a secure context.
      ClientToken: crypto.getRandomValues(new Uint32Array(4)).join('-'),
      S3BucketSource: { S3Bucket: source.bucket, ...(source.folder && { S3KeyPrefix: source.folder }) },
      InputFormat: format,
      InputCompressionType: compression,
      ...formatOptions(looked),
      TableCreationParameters: request,
    });
    onBegun();
  });
  const types = new Map((request.AttributeDefinitions ?? []).map((one) => [one.AttributeName, one.AttributeType]));
  return (
    <>
      <form onSubmit={job.submit}>
        <SourceFields buckets={buckets} looked={looked} formats={READ} />
        <Field label="New table name">
          <input
            {...RESOURCE_NAME}
            value={name}
            spellcheck={false}
            autocomplete="off"
            onInput={(event) => setName(event.currentTarget.value)}
          />
        </Field>
        <TableKeyFields request={request} known={names} onChange={setKeys} />
        <Submit job={job} isReady={name !== '' && (objects?.count ?? 0) > 0}>
          Import into {name || 'a new table'}
        </Submit>
      </form>
      <Preview
        looked={looked}
        table={request as unknown as TableDescription}
        items={(sample?.items ?? []).map((item) => typed(item, format, types))}
      />
    </>
  );
}
