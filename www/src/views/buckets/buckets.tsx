// Exports to buckets and imports from them: forms, and what became of each job.
import { Code } from '../../parts/code.js';
import { Segments } from '../../parts/segments.js';
import { note, route } from '../../state/route.js';
import { ExportForm } from './export-form.js';
import type { FormProps } from './form-parts.js';
import { ImportForm } from './import-form.js';
import { JobList } from './job-list.js';
import { useJobs } from './jobs.js';
import { type Buckets, useBuckets } from './known.js';
import { PutForm } from './put-form.js';
import './buckets.css';

const DEEDS = { export: 'Export', import: 'Import', put: 'Bulk put' } as const;
type Deed = keyof typeof DEEDS;
const FORMS: Readonly<Record<Deed, (props: FormProps) => preact.JSX.Element>> = {
  export: ExportForm,
  import: ImportForm,
  put: PutForm,
};

export function BucketsPage() {
  const { answer: buckets, problem, again } = useBuckets<Buckets>('');
  const { jobs, problem: trouble, read } = useJobs();
  const { do: asked = '', bucket, folder } = route.value.query;
  const deed: Deed = Object.hasOwn(DEEDS, asked) ? (asked as Deed) : 'export';
  const names = buckets?.names ?? [];
  const Form = FORMS[deed];
  return (
    <div class="page buckets">
      <header class="row">
        <h1>Buckets</h1>
        {names.length > 0 && (
          <Segments
            label="Job type"
            choices={DEEDS}
            chosen={deed}
            onChoose={(next) => note({ do: next, bucket: undefined, folder: undefined, table: undefined })}
          />
        )}
      </header>
      {problem !== undefined && <p class="problem">{problem}</p>}
      {buckets !== undefined && names.length === 0 && <NoBuckets folder={buckets.folder} onLook={again} />}
      <div class={names.length > 0 ? 'work' : undefined}>
        {/* An address that names another folder begins anew. */}
        {names.length > 0 && <Form key={JSON.stringify([deed, bucket, folder])} buckets={names} onBegun={read} />}
        {jobs !== undefined && (jobs.length > 0 || names.length > 0) && (
          <section class="card">
            <h2>Jobs</h2>
            {jobs.length === 0 ? <p class="quiet">No jobs.</p> : <JobList jobs={jobs} onChange={read} />}
          </section>
        )}
      </div>
      {trouble !== undefined && <p class="problem">{trouble}</p>}
    </div>
  );
}

/** Create a bucket, and what works without one. */
function NoBuckets({ folder, onLook }: { folder: string | undefined; onLook: () => void }) {
  return (
    <section class="card">
      <h2>{folder === undefined ? 'This region has no buckets' : `No buckets in ${folder}`}</h2>
      <p class="answer">
        DynamoDB exports tables to S3 buckets and imports them from there. Snowglobe uses a directory as a bucket.{' '}
        {folder === undefined && 'Start the server with a bucket directory:'}
        {folder !== undefined && 'Create one:'}
      </p>
      <Code
        label="Create a bucket"
        text={
          folder === undefined ? 'mkdir -p buckets/archive\nnpx snowglobe serve --buckets buckets' : `mkdir ${folder}/archive`
        }
      />
      <p class="answer">
        Without a bucket, <b>Import</b> and <b>Export</b> on a table's Items page read and write local files.
      </p>
      {folder !== undefined && (
        <button type="button" class="look" onClick={onLook}>
          Refresh
        </button>
      )}
    </section>
  );
}
