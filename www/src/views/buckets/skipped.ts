// Finds the objects that a bulk put has cut short. Its description counts a malformed line as one failure: only its manifest shows that the object ended there.
import type { Backend, Document } from '../../backend/backend.js';
import { visible } from '../../data/plain-json.js';
import { amount } from '../../data/words.js';
import type { Objects } from './known.js';

export const REPORTS = 'AWSDynamoDB/BulkOperation';

interface ManifestEntry {
  readonly inputSourceArn: string;
  readonly fileProcessingStatus: string;
  readonly processedRanges: readonly (readonly [first: number, last: number])[];
}

/** A sentence with a space after it; empty if every object was read to its end. */
export async function skippedBy(job: Document, region: Backend | undefined): Promise<string> {
  const entries = await manifestOf(job, region).catch(() => undefined);
  if (entries === undefined) return 'After a malformed item, the rest of its object is skipped. ';
  const [first, ...others] = entries.filter(({ fileProcessingStatus }) => fileProcessingStatus !== 'FULLY_PROCESSED');
  if (first === undefined) return '';
  const key = visible(first.inputSourceArn.replace(/^[^/]*\//, ''));
  const last = first.processedRanges.at(-1)?.[1];
  const part = last === undefined ? `All of ${key}` : `Everything after item ${last + 1} of ${key}`;
  return `${part} was skipped${others.length > 0 ? `, and the rest of ${amount(others.length, 'more object')}` : ''}. `;
}

/** Undefined if it is gone, or longer than the server's preview of an object. */
async function manifestOf(job: Document, region: Backend | undefined): Promise<readonly ManifestEntry[] | undefined> {
  const [input, output] = [job['InputS3Configuration'], job['OutputS3Configuration']] as (Record<string, string> | undefined)[];
  const arn = String(job['BulkOperationArn']);
  const folder = output?.['S3KeyPrefix']?.replace(/\/?$/, '/') ?? '';
  const prefix = `${folder}${REPORTS}/${arn.split(':')[4]}:${arn.split('/').at(-1)}/manifest-files.json`;
  const path = `/${output?.['S3Bucket'] ?? input?.['S3Bucket']}?${new URLSearchParams({ prefix })}`;
  const text = ((await region?.buckets(path)) as Objects | undefined)?.first?.text;
  if (!text?.endsWith('\n')) return undefined;
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as ManifestEntry);
}
