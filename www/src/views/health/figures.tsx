// Space, memory, lags and jobs. The shard that is closest to a limit decides, so these show the worst one, not an average.
import type { DatabaseStatus, ShardStatus } from 'snowglobe';
import { visible } from '../../data/plain-json.js';
import { amount, durationOf, sizeOf } from '../../data/words.js';

type Shards = Pick<DatabaseStatus, 'shards'>;
type Usage = ShardStatus['space'];

const JOBS_MAX = 10;

export function freeBytes(usage: Usage): number | undefined {
  if (usage?.isFull) return 0;
  return usage?.limitBytes === undefined ? undefined : Math.max(0, usage.limitBytes - usage.usedBytes);
}

function usedShare(usage: Usage): number | undefined {
  return usage && (usage.isFull ? 1 : usage.limitBytes ? Math.min(1, usage.usedBytes / usage.limitBytes) : 0);
}

function worst(shards: readonly ShardStatus[], measure: (shard: ShardStatus) => number | undefined): ShardStatus | undefined {
  return shards.toSorted((a, b) => (measure(b) ?? -1) - (measure(a) ?? -1))[0];
}

export function Resources({ shards, problems }: Pick<DatabaseStatus, 'shards' | 'problems'>) {
  const unknown = shards.filter(({ storedBytes }) => storedBytes === undefined).length;
  const stored = shards.reduce((sum, { storedBytes = 0 }) => sum + storedBytes, 0);
  // Only a storage has scheduled jobs.
  const isInMemory = shards.every(({ storedBytes, scheduledJobs }) => storedBytes === 0 && scheduledJobs === undefined);
  return (
    <>
      <section class="card">
        <h2>Stored</h2>
        <strong>{unknown === shards.length ? 'Unknown' : isInMemory ? 'Nothing' : sizeOf(stored)}</strong>
        <small>
          {unknown > 0
            ? `Without ${amount(unknown, 'shard')} of unknown size`
            : isInMemory
              ? 'The database is in memory'
              : `In ${amount(shards.length, 'shard')}`}
        </small>
      </section>
      {!isInMemory && (
        <Resource title="Space left" kind="space" isLow={problems.some(({ code }) => code === 'spaceLow')} shards={shards} />
      )}
      {/* WebAssembly memory never shrinks, so its size is a high-water mark. */}
      <Resource title="Memory left at peak" kind="memory" shards={shards} />
    </>
  );
}

function Resource({ title, kind, shards, isLow }: Shards & { title: string; kind: 'space' | 'memory'; isLow?: boolean }) {
  const shard = worst(shards, (one) => usedShare(one[kind]));
  const usage = shard?.[kind];
  const [free, share = 0] = [freeBytes(usage), usedShare(usage)];
  return (
    <section class="card" aria-label={title} data-tone={usage?.isFull ? 'coral' : isLow ? 'lamp' : undefined}>
      <h2>{title}</h2>
      <strong>{usage?.isFull ? 'Full' : free === undefined ? 'Unknown' : sizeOf(free)}</strong>
      {free !== undefined && (
        <div class="health-meter">
          <i style={{ width: `${100 * share}%` }} />
        </div>
      )}
      {shard && usage && (
        <small>
          {sizeOf(usage.usedBytes)}{' '}
          {usage.limitBytes === undefined ? 'used, with no reported limit' : `of ${sizeOf(usage.limitBytes)} used`}
          {shards.length > 1 && ` in the fullest shard, ${visible(shard.name)}`}
        </small>
      )}
    </section>
  );
}

/** The age of the oldest unfinished work of each kind that this deployment has. */
export function Lags({ shards, problems }: Pick<DatabaseStatus, 'shards' | 'problems'>) {
  const isSpread = shards.length > 1;
  const lags = [
    ['Stream handlers', 'streamRecord', 'streamLag', true],
    ['Archive uploads', 'unshippedCommit', 'archiveLag', shards.some(({ archive }) => archive !== undefined)],
    ['GSI updates', 'indexChange', 'indexLag', isSpread],
    ['Transaction locks', 'lock', 'oldLock', isSpread],
  ] as const;
  return (
    <section class="card" aria-label="Lag">
      <h2>Lag</h2>
      <dl>
        {lags.map(([label, kind, code, applies]) => {
          const shard = worst(shards, ({ oldestMs }) => oldestMs?.[kind]);
          const ms = shard?.oldestMs?.[kind];
          const idle = kind === 'lock' ? 'None' : 'Up to date';
          const isLate = problems.some((problem) => problem.code === code);
          return applies || ms ? (
            <div key={kind}>
              <dt>{label}</dt>
              <dd class="number" data-tone={isLate ? 'lamp' : undefined} title={ms ? shard?.name : undefined}>
                {ms === undefined ? 'Unknown' : ms === 0 ? idle : durationOf(ms)}
              </dd>
            </div>
          ) : null;
        })}
      </dl>
    </section>
  );
}

const JOB_NAMES = { merge: 'Merge', backfill: 'Backfill', ttl: 'TTL sweep' } as const;

export function Jobs({ shards }: Shards) {
  const all = shards.flatMap(({ name, jobs = [] }) => jobs.map((job) => ({ ...job, shard: name })));
  if (all.length === 0) return null;
  const shown = all.sort((a, b) => b.failures - a.failures).slice(0, JOBS_MAX);
  return (
    <section class="card" aria-label="Background jobs">
      <h2>Background jobs</h2>
      <dl>
        {shown.map(({ kind, table, index, shard, state, done, total }, n) => (
          <div key={n}>
            <dt>
              {JOB_NAMES[kind] ?? kind} of {table}
              {index && ` / ${index}`}
              {shards.length > 1 && ` in ${visible(shard)}`}
            </dt>
            <dd data-tone={state === 'running' ? undefined : 'lamp'}>
              {state}
              {total > 0 && `, ${Math.min(100, Math.floor((100 * done) / total))} %`}
            </dd>
          </div>
        ))}
      </dl>
      {all.length > JOBS_MAX && <small>{amount(all.length - JOBS_MAX, 'more job')}</small>}
    </section>
  );
}
