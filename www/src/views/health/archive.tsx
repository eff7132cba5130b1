import type { DatabaseStatus } from 'snowglobe';
import { visible } from '../../data/plain-json.js';
import { amount, dateAndTime, durationOf, sizeOf } from '../../data/words.js';

/** The times to which the archive can restore the database, and the progress of a restore. */
export function Archive({ status: { archive, restore, shards } }: { status: DatabaseStatus }) {
  const uploads = shards.flatMap((shard) => shard.archive ?? []);
  const unshipped = uploads.reduce((sum, { unshippedBytes }) => sum + unshippedBytes, 0);
  const openGaps = uploads.flatMap(({ gap }) => (gap !== undefined && gap.to === undefined ? [gap.from] : []));
  const isOff = uploads.length === 0 && shards.some(({ storedBytes }) => storedBytes !== undefined);
  return (
    <section class="card" aria-label="Restorable window">
      <header class="row">
        <h2>Restorable window</h2>
        {unshipped > 0 && <small class="end">{sizeOf(unshipped)} not uploaded yet</small>}
      </header>
      {archive !== undefined ? (
        <Timeline {...archive} />
      ) : (
        <p class="quiet">
          {isOff
            ? 'This database has no archive.'
            : 'Unknown: nothing has been uploaded yet, or the archive could not be read.'}
        </p>
      )}
      {openGaps.length > 0 && <p class="problem">Times since {dateAndTime(Math.min(...openGaps))} cannot be restored.</p>}
      {restore !== undefined && (
        <p class="row">
          {restore.state === 'failed' ? 'Failed to restore' : 'Restoring'} {restore.table ?? 'the database'} from{' '}
          {visible(restore.from)} as of {dateAndTime(restore.at)}
          <progress aria-label="Restore progress" value={restore.progress} />
          {Math.floor(100 * restore.progress)} %
        </p>
      )}
    </section>
  );
}

function Timeline({ from, to, gaps }: NonNullable<DatabaseStatus['archive']>) {
  const percent = (ms: number) => `${(100 * ms) / Math.max(1, to - from)}%`;
  return (
    <>
      <p>
        <strong>{to > from ? durationOf(to - from) : 'One point in time'}</strong>{' '}
        {gaps.length === 0 ? 'without gaps' : `with ${amount(gaps.length, 'gap')}`}
      </p>
      <div>
        <div class="health-window">
          {gaps.map((gap) => (
            <i
              key={gap.from}
              data-fill="unreachable"
              style={{ '--from': percent(gap.from - from), '--width': percent(gap.to - gap.from) }}
            />
          ))}
        </div>
        <p class="health-axis">
          <span>From {dateAndTime(from)}</span> <span>to {dateAndTime(to)}</span>
        </p>
      </div>
      {gaps.length > 0 && (
        <ul class="health-legend gaps" aria-label="Gaps">
          {gaps.map((gap) => (
            <li key={gap.from}>
              <i data-fill="unreachable" />
              Not restorable: {dateAndTime(gap.from)} to {dateAndTime(gap.to)} ({durationOf(gap.to - gap.from)})
            </li>
          ))}
        </ul>
      )}
    </>
  );
}
