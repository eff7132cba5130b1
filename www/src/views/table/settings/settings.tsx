import { useState } from 'preact/hooks';
import type { TableDescription } from '../../../data/table.js';
import { CAPACITY_MODES } from '../../../data/table-request.js';
import { Field } from '../../../parts/field.js';
import { CountInput } from '../../../parts/inputs.js';
import { Problem } from '../../../parts/problem.js';
import { Segments } from '../../../parts/segments.js';
import { Unenforced } from '../../../parts/unenforced.js';
import { useAction } from '../../../state/action.js';
import { address } from '../../../state/route.js';
import { supports } from '../../../state/target.js';
import { update } from '../keys/changes.js';
import { About } from './about.js';
import { DeleteTable } from './delete-table.js';
import { Tags } from './tags.js';
import './settings.css';

/** A table's general information, capacity mode, tags and deletion protection. */
export function Settings({ table }: { table: TableDescription }) {
  return (
    <div class="cards">
      <About table={table} />
      <div class="pair">
        {supports('writes') && (
          <Capacity key={JSON.stringify([table.BillingModeSummary?.BillingMode, table.ProvisionedThroughput])} table={table} />
        )}
        {supports('tags') && <Tags table={table.TableName} arn={table.TableArn} />}
        {supports('writes') && <Protection table={table} />}
      </div>
    </div>
  );
}

type Mode = keyof typeof CAPACITY_MODES;

function Capacity({ table }: { table: TableDescription }) {
  const now: Mode = table.BillingModeSummary?.BillingMode === 'PAY_PER_REQUEST' ? 'PAY_PER_REQUEST' : 'PROVISIONED';
  const [mode, setMode] = useState(now);
  const [reads, setReads] = useState(table.ProvisionedThroughput?.ReadCapacityUnits || 5);
  const [writes, setWrites] = useState(table.ProvisionedThroughput?.WriteCapacityUnits || 5);
  const action = useAction('inline');
  const save = async (event: SubmitEvent) => {
    event.preventDefault();
    const ProvisionedThroughput = { ReadCapacityUnits: reads, WriteCapacityUnits: writes };
    // With a table that gets units, its indexes need them too.
    const GlobalSecondaryIndexUpdates = table.GlobalSecondaryIndexes?.map(({ IndexName }) => ({
      Update: { IndexName, ProvisionedThroughput },
    }));
    const units = {
      ProvisionedThroughput,
      ...(mode !== now && GlobalSecondaryIndexUpdates && { GlobalSecondaryIndexUpdates }),
    };
    await action.run({ table: table.TableName, label: 'Updating the capacity' }, async (writer) => {
      await update(writer, table, { BillingMode: mode, ...(mode === 'PROVISIONED' && units) });
      return { text: `Updated the capacity of ${table.TableName}: ${CAPACITY_MODES[mode].toLowerCase()}` };
    });
  };
  return (
    <form class="card" onSubmit={(event) => void save(event)}>
      <h2>Read/write capacity</h2>
      <Segments label="Capacity mode" choices={CAPACITY_MODES} chosen={mode} onChoose={setMode} />
      {mode === 'PROVISIONED' && (
        <div class="parts few">
          <Field label="Read capacity (RCU)">
            <CountInput value={reads} onInput={setReads} />
          </Field>
          <Field label="Write capacity (WCU)">
            <CountInput value={writes} onInput={setWrites} />
          </Field>
        </div>
      )}
      {mode === 'PROVISIONED' && <Unenforced />}
      {supports('metrics') && (
        <small>
          To compare costs or set up auto scaling, use the{' '}
          <a href={address(['table', table.TableName, 'capacity'])}>capacity simulation</a>.
        </small>
      )}
      <Problem words={action.problem.value} />
      <button type="submit" disabled={mode === now && mode === 'PAY_PER_REQUEST'} {...action.attributes}>
        Save capacity
      </button>
    </form>
  );
}

function Protection({ table }: { table: TableDescription }) {
  const isProtected = table.DeletionProtectionEnabled === true;
  const action = useAction('notice');
  const turn = (event: Event) => {
    // The box shows only the database's value.
    event.preventDefault();
    const setting = `${isProtected ? 'off' : 'on'} deletion protection`;
    void action.run({ table: table.TableName, label: `Turning ${setting}` }, async (writer) => {
      await update(writer, table, { DeletionProtectionEnabled: !isProtected });
      return { text: `Turned ${setting}`, isQuiet: true };
    });
  };
  return (
    <section class="card">
      <h2>Deletion</h2>
      <label class="row">
        <input type="checkbox" checked={isProtected} {...action.attributes} onClick={turn} />
        Deletion protection
      </label>
      <DeleteTable table={table} isProtected={isProtected} />
    </section>
  );
}
