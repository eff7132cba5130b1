// Exports, imports and bulk puts of the region, the newest first, and how far they are.
import { useEffect, useState } from 'preact/hooks';
import type { Backend, Document } from '../../backend/backend.js';
import { visible } from '../../data/plain-json.js';
import { amount } from '../../data/words.js';
import { backend } from '../../state/connection.js';
import { sentenceOf } from '../../state/notices.js';
import { call } from '../../state/requests.js';
import { REPORTS, skippedBy } from './skipped.js';

export interface Job {
  readonly arn: string;
  readonly kind: 'Export' | 'Import' | 'Put';
  readonly table: string;
  /** The bucket, and the folder in it. */
  readonly bucket: string;
  readonly folder: string;
  /** `part`: some items were read, and others could not be. */
  readonly state: 'running' | 'done' | 'part' | 'failed' | 'stopped';
  /** In seconds since 1970. */
  readonly begun: number;
  readonly counts: string;
  readonly problem: string | undefined;
}

/** So many jobs of each kind are shown. */
const SHOWN = 20;
const SOON_MS = 500;
const LATER_MS = 5_000;

/** The operations of each kind of job. */
const KINDS = [
  { list: 'ListExports', most: 'MaxResults', summaries: 'ExportSummaries', arn: 'ExportArn', describe: 'DescribeExport' },
  { list: 'ListImports', most: 'PageSize', summaries: 'ImportSummaryList', arn: 'ImportArn', describe: 'DescribeImport' },
  {
    list: 'ListBulkOperations',
    most: 'MaxResults',
    summaries: 'BulkOperationsSummaryList',
    arn: 'BulkOperationArn',
    describe: 'DescribeBulkOperation',
  },
] as const;

interface Known {
  readonly jobs: readonly Job[] | undefined;
  readonly problem: string | undefined;
  readonly read: () => void;
}

export function useJobs(): Known {
  const [jobs, setJobs] = useState<readonly Job[]>();
  const [problem, setProblem] = useState<string>();
  const [round, setRound] = useState(0);
  const place = backend.value;
  useEffect(() => {
    let isLeft = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const ended = new Map<string, Job>();
    const read = async () => {
      let isRunning = false;
      try {
        const found = await readJobs(place, ended);
        if (isLeft) return;
        isRunning = found.some(({ state }) => state === 'running');
        setJobs(found);
        setProblem(undefined);
      } catch (error) {
        if (!isLeft) setProblem(sentenceOf(error));
      }
      if (!isLeft) timer = setTimeout(() => void read(), isRunning ? SOON_MS : LATER_MS);
    };
    void read();
    return () => {
      isLeft = true;
      clearTimeout(timer);
    };
  }, [place, round]);
  return { jobs, problem, read: () => setRound((before) => before + 1) };
}

/** A job that has ended stays as it is, and is described once. */
async function readJobs(place: Backend | undefined, ended: Map<string, Job>): Promise<readonly Job[]> {
  const lists = await Promise.all(
    KINDS.map(async ({ list, most, summaries, arn, describe }) => {
      const found = ((await call(list, { [most]: SHOWN }, place))[summaries] ?? []) as readonly Document[];
      return Promise.all(
        found.map(async (summary) => {
          const name = String(summary[arn]);
          const known = ended.get(name);
          if (known !== undefined) return known;
          const told = Object.values(await call(describe, { [arn]: name }, place))[0] as Document;
          const job = jobOf(name, told, await problemOf(told, place));
          if (job.state !== 'running') ended.set(name, job);
          return job;
        }),
      );
    }),
  );
  return lists.flat().sort((one, other) => other.begun - one.begun);
}

function jobOf(arn: string, told: Document, problem: string | undefined): Job {
  const number = (name: string) => Number(told[name] ?? 0);
  const status = String(told['ExportStatus'] ?? told['ImportStatus'] ?? told['BulkOperationStatus']);
  const common = { arn, state: stateOf(status, told['FailureCode']), begun: number('StartTime'), problem };
  if (told['ExportArn'] !== undefined) {
    const manifest = String(told['ExportManifest'] ?? '');
    return {
      ...common,
      kind: 'Export',
      table: tableIn(told['TableArn']),
      bucket: String(told['S3Bucket']),
      folder: manifest === '' ? String(told['S3Prefix'] ?? '') : `${manifest.slice(0, manifest.lastIndexOf('/'))}/data/`,
      counts: common.state === 'done' ? amount(number('ItemCount'), 'item') : '',
    };
  }
  const source = (told['S3BucketSource'] ?? told['InputS3Configuration'] ?? {}) as Document;
  const from = { bucket: String(source['S3Bucket']), folder: String(source['S3KeyPrefix'] ?? '') };
  const read = amount(number('ProcessedItemCount'), 'item');
  if (told['ImportArn'] !== undefined) {
    const counts = `${read} processed, ${amount(number('ImportedItemCount'), 'item')} imported`;
    return { ...common, ...from, kind: 'Import', table: tableIn(told['TableArn']), counts };
  }
  const [table] = (told['TableDetails'] ?? []) as readonly Document[];
  const failed = number('FailedItemCount');
  const counts = `${read} processed${failed > 0 ? `, ${amount(failed, 'item')} failed` : ''}`;
  return { ...common, ...from, kind: 'Put', table: tableIn(table?.['TableName']), counts };
}

function stateOf(status: string, code: unknown): Job['state'] {
  if (status === 'COMPLETED_WITH_ERRORS' || code === 'ItemValidationError') return 'part';
  if (/^(IN_PROGRESS|CANCELLING)$/.test(status)) return 'running';
  if (status === 'CANCELLED') return 'stopped';
  return status === 'COMPLETED' ? 'done' : 'failed';
}

function tableIn(arn: unknown): string {
  return String(arn).replace(/^.*:table\//, '');
}

/** Why a job has failed, in words for people. */
async function problemOf(told: Document, place: Backend | undefined): Promise<string | undefined> {
  const { FailureCode, FailureMessage, BulkOperationStatus } = told;
  if (BulkOperationStatus === 'COMPLETED_WITH_ERRORS')
    return `Some items failed. ${await skippedBy(told, place)}The bucket lists the errors under ${REPORTS}`;
  if (FailureCode === undefined || FailureCode === 'RequestCancelled') return undefined;
  const message = visible(String(FailureMessage ?? FailureCode));
  if (FailureCode === 'S3NoSuchBucket') return 'The bucket no longer exists';
  const [, skipped = '', first] = /for more details\.(.*?) The first: (.*)$/s.exec(message) ?? [];
  if (first === undefined) return message;
  // AWS counts items from 0, and people from 1.
  const counted = first.replace(/(?<=, item )\d+/, (place) => String(Number(place) + 1));
  return `Some items are invalid. The first: ${counted}${skipped && `.${skipped}`}`;
}
