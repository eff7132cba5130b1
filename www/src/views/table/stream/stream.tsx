import { useState } from 'preact/hooks';
import type { TableDescription } from '../../../data/table.js';
import { STREAM_VIEWS } from '../../../data/table-request.js';
import { Code } from '../../../parts/code.js';
import { type Action, useAction } from '../../../state/action.js';
import { waitWhile } from '../../../state/tables.js';
import { isMetered, supports } from '../../../state/target.js';
import type { Outcome } from '../../../state/undo-history.js';
import type { Writer } from '../../../state/writer.js';
import { update } from '../keys/changes.js';
import { RecordList } from './record-list.js';
import './stream.css';

type View = keyof typeof STREAM_VIEWS | '';

/** The changes of a table, as they come. */
export function Stream({ table }: { table: TableDescription }) {
  const { StreamSpecification, LatestStreamArn } = table;
  const view = (StreamSpecification?.StreamEnabled === true ? (StreamSpecification.StreamViewType ?? '') : '') as View;
  // The form is replaced when the view type changes, which is also between the two steps of a change.
  const action = useAction('notice');
  return (
    <div class="stream">
      {view === '' || LatestStreamArn === undefined ? (
        <section class="card">
          <h2>Records</h2>
          <p class="quiet">
            The stream is off. {supports('writes') && 'Select a view type to record every write with DynamoDB Streams.'}
          </p>
        </section>
      ) : (
        <RecordList key={LatestStreamArn} table={table} arn={LatestStreamArn} />
      )}
      <div>
        <section class="card">
          <h2>Stream view type</h2>
          {supports('writes') ? <ViewTypeForm key={view} table={table} view={view} action={action} /> : <p>{view || 'Off'}</p>}
          <small>
            {view !== '' && `Each record has ${STREAM_VIEWS[view]}. `}Records are kept for 24 hours. Changing the view type
            starts a new stream.
          </small>
        </section>
        {!isMetered() && (
          <section class="card">
            <h2>Subscribe</h2>
            <Code label="Subscribe to the stream" text={programFor(table.TableName)} />
          </section>
        )}
      </div>
    </div>
  );
}

/** It needs Save, because an arrow key is enough to change a select, and that would end the stream. */
function ViewTypeForm({ table, view, action }: { table: TableDescription; view: View; action: Action }) {
  const [next, setNext] = useState(view);
  const save = () =>
    action.run({ table: table.TableName, label: 'Changing the stream' }, (writer) => turn(writer, table, view, next));
  return (
    <>
      <select aria-label="Stream view type" value={next} onChange={(event) => setNext(event.currentTarget.value as View)}>
        <option value="">Off</option>
        {Object.keys(STREAM_VIEWS).map((type) => (
          <option key={type}>{type}</option>
        ))}
      </select>
      {next !== view && (
        <button type="button" class="main" {...action.attributes} onClick={() => void save()}>
          Save view type
        </button>
      )}
    </>
  );
}

/** Switches the stream. One that is on must be off before it can hold something else. */
async function turn(writer: Writer, table: TableDescription, view: View, next: View): Promise<Outcome> {
  if (view !== '') await update(writer, table, { StreamSpecification: { StreamEnabled: false } });
  if (next === '') return { text: 'Turned off the stream', isQuiet: true };
  // If this fails, the update reports why.
  await waitWhile('UPDATING', table.TableName, writer.region).catch(() => undefined);
  await update(writer, table, { StreamSpecification: { StreamEnabled: true, StreamViewType: next } });
  return { text: `Set the stream view type to ${next}`, isQuiet: true };
}

function programFor(name: string): string {
  return `db.streams.subscribe(${JSON.stringify(name)},
  ({ Records }) => {
    for (const record of Records)
      console.log(record.eventName)
  })`;
}
