import { isRefusal } from '../../backend/backend.js';
import { amount, dateAndTime } from '../../data/words.js';
import { listBackups } from '../../state/backups.js';
import { usePolled } from '../../state/polled.js';
import { address } from '../../state/route.js';
import { deniedTables, tables } from '../../state/tables.js';
import { supports } from '../../state/target.js';
import '../../style/listing.css';
import './tables.css';

const POLL_MS = 30_000;

/** A policy may allow the tables, but not their backups. */
const readBackups = async () =>
  supports('backups') && tables.value !== undefined
    ? listBackups().catch((error: unknown) => (isRefusal(error, 'AccessDeniedException') ? [] : Promise.reject(error)))
    : [];

/** The tables that are gone but have backups. Nothing else leads to their pages. */
export function DeletedTables() {
  const existing = [...(tables.value ?? []).map(({ TableName }) => TableName), ...deniedTables.value];
  const { value = [], problem } = usePolled(() => readBackups, POLL_MS, [tables.value && existing.join()]);
  const deleted = Map.groupBy(
    value.filter(({ TableName }) => !existing.includes(TableName)),
    ({ TableName }) => TableName,
  );
  if (problem !== undefined) return <p class="problem">The backups could not be read: {problem}</p>;
  if (deleted.size === 0) return null;
  return (
    <section class="card deleted-tables">
      <h2>Deleted tables with backups</h2>
      <table class="listing" aria-label="Deleted tables">
        <tbody>
          {[...deleted].map(([name, backups]) => (
            <tr key={name}>
              <th scope="row">
                <a href={address(['table', name, 'backups'])}>{name}</a>
              </th>
              <td>{amount(backups.length, 'backup')}</td>
              <td>newest from {dateAndTime((backups[0]?.BackupCreationDateTime ?? 0) * 1_000)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
