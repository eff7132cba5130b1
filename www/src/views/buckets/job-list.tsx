import { dateAndTime } from '../../data/words.js';
import { useAction } from '../../state/action.js';
import { address } from '../../state/route.js';
import { tableNamed } from '../../state/tables.js';
import type { Job } from './jobs.js';

const STATES: Readonly<Record<Job['state'], readonly [words: string, tone: string]>> = {
  running: ['In progress', 'ice'],
  done: ['Completed', 'leaf'],
  part: ['With errors', 'lamp'],
  failed: ['Failed', 'coral'],
  stopped: ['Cancelled', ''],
};

/** What was exported, imported and put, and what is under way. */
export function JobList({ jobs, onChange }: { jobs: readonly Job[]; onChange: () => void }) {
  return (
    <ul class="jobs">
      {jobs.map((job) => (
        <JobItem key={job.arn} job={job} onChange={onChange} />
      ))}
    </ul>
  );
}

function JobItem({ job, onChange }: { job: Job; onChange: () => void }) {
  const { kind, table, bucket, folder, state, begun, counts, problem } = job;
  const [words, tone] = STATES[state];
  const place = `${bucket}/${folder}`;
  const action = useAction('notice');
  const stop = () =>
    action.run({ table, label: 'Cancelling a bulk put' }, async (writer) => {
      await writer.change('CancelBulkOperation', { BulkOperationArn: job.arn });
      onChange();
      return { text: 'Cancelled a bulk put', isQuiet: true };
    });
  return (
    <li data-testid="job">
      <span class="tag" data-tone={tone}>
        {words}
      </span>
      <div>
        <b>{titleOf(kind, table)}</b>
        <small>{[counts, dateAndTime(begun * 1_000)].filter(Boolean).join(' · ')}</small>
        <small>
          {kind === 'Export' ? 'to' : 'from'} {place}
        </small>
        {problem !== undefined && <small class="problem">{problem}</small>}
      </div>
      {kind === 'Export' && state === 'done' && (
        <a
          class="button small"
          href={address(['buckets'], { do: 'import', bucket, folder, table })}
          aria-label={`Import ${place}`}
        >
          Import…
        </a>
      )}
      {kind !== 'Export' && state !== 'running' && tableNamed(table) !== undefined && (
        <a class="button small" href={address(['table', table, 'items'])} aria-label={`Open ${table}`}>
          Open
        </a>
      )}
      {kind === 'Put' && state === 'running' && (
        <button type="button" class="small" {...action.attributes} onClick={() => void stop()}>
          Cancel
        </button>
      )}
    </li>
  );
}

function titleOf(kind: Job['kind'], table: string): string {
  if (kind === 'Export') return `Export of ${table}`;
  return kind === 'Import' ? `Import into the new table ${table}` : `Bulk put into ${table}`;
}
