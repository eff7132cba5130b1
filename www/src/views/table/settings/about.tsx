import type { TableDescription } from '../../../data/table.js';
import { count, sizeOf } from '../../../data/words.js';
import { copy } from '../../../state/copy.js';
import { frame } from '../../../state/region.js';
import { supports } from '../../../state/target.js';

/** The table in figures, and its ARN to copy. */
export function About({ table }: { table: TableDescription }) {
  const { TableName, TableArn, ItemCount, TableSizeBytes, CreationDateTime, ProvisionedThroughput: units } = table;
  const partitions = frame.value?.partitions.filter((one) => one.table === TableName && one.index === undefined).length;
  return (
    <section class="card">
      <h2>General information</h2>
      <dl class="about">
        <Fact name="Status">{table.TableStatus}</Fact>
        <Fact name="Item count">{count(ItemCount)}</Fact>
        <Fact name="Table size">{sizeOf(TableSizeBytes)}</Fact>
        {partitions !== undefined && <Fact name="Partitions">{count(partitions)}</Fact>}
        <Fact name="Created">
          {new Date(CreationDateTime * 1_000).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'short' })}
        </Fact>
        {!supports('writes') && (
          <>
            <Fact name="Capacity">
              {units?.ReadCapacityUnits
                ? `${count(units.ReadCapacityUnits)} RCU, ${count(units.WriteCapacityUnits)} WCU`
                : 'On-demand'}
            </Fact>
            <Fact name="Deletion protection">{table.DeletionProtectionEnabled ? 'On' : 'Off'}</Fact>
          </>
        )}
        <Fact name="ARN">
          <button type="button" class="link" title="Copy" onClick={() => void copy(TableArn, 'the ARN')}>
            <code>{TableArn}</code>
          </button>
        </Fact>
      </dl>
    </section>
  );
}

function Fact({ name, children }: { name: string; children: preact.ComponentChildren }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}
