// The value `{database}/archive` in the primary storage. It is a stored format: see docs/internals/storage-format.md. It has no item data, and
// is never encrypted, so it stays readable when encryption is enabled.

import { crc32 } from '../../base/checksum.js';
import { ARCHIVE_DAYS } from '../options/options.js';
import type { StorageAdapter } from '../storage/adapter.js';
import { archiveKey, hex } from '../storage/keys.js';
import { locationIdOf } from '../storage/location-id.js';
import { getValue } from '../storage/values.js';
import type { LogHeader } from './headers.js';
import { newIncarnation } from './layout.js';
import type { Lineage, Origin } from './lineage.js';
import type { ClockReading, Gap, Progress } from './types.js';

/** A checkpoint to upload. Garbage collection may delete its root, so this has a copy. */
export interface PendingBase {
  readonly generation: number;
  readonly group: number;
  readonly root: readonly number[];
}

/** The result of a check. */
export interface Verdict {
  /** When the last complete one began, on the host's clock. */
  readonly time: number;
  /** The start of the window; undefined before the first upload. */
  readonly from: number | undefined;
  readonly losses: readonly Gap[];
  readonly lostBackups: number;
  /** When `status()` first reported them. */
  reportedAt: number | undefined;
  readonly rivals: readonly string[];
  readonly needsPreviousKey: boolean;
  /** It differs after a change of the keys. */
  readonly keyTag: number;
}

export interface ShippingState {
  readonly incarnation: string;
  /** Absent if a release without origins has begun the incarnation. */
  readonly isNew?: true;
  /** Set if the bucket has allowed the creation of the database, which may have stored nothing else yet. */
  isAdmitted?: true;
  /** Identifies the directory in which the incarnation began. Only the deletion of that directory expires it. */
  home?: string | undefined;
  /** Identifies this directory in the lease of `restoreIfEmpty`. `isLost` is set if another server has taken that over. */
  lease?: { readonly token: string; readonly isLost?: true } | undefined;
  /** Set after a restart of the archive: the previous incarnation. */
  readonly fork?: NonNullable<Lineage['parent']>;
  /** Set once it is in the bucket, with the id of the last restore that it covers. */
  origin?: Origin;
  restoreJob?: number | undefined;
  /** The end of the last restore into the database, before which it had no state. */
  restoredAt?: number;
  /** From the last uploaded header. */
  window?: { readonly to: number; readonly gaps: readonly Gap[] };
  /** Identifies that header. An earlier release may have advanced the progress since. */
  tail?: { readonly log: number; readonly checksum: string };
  verdict?: Verdict;
  /** Set if the bucket has changed since by more than appended logs. */
  isOutdated?: true | undefined;
  lastCheck?: { readonly time: number; readonly error?: string };
  /** Set from a check that finds the latest state incomplete, until the uploader has planned a new chain. */
  isLost?: true | undefined;
  progress?: Progress | undefined;
  /** Set while the log cannot continue: the least batch that the first of {@link chains} must include. */
  restartFrom: number | undefined;
  /** The bases that start chains, in order. */
  chains: PendingBase[];
  /** The checksum of a root that commits a batch, from before its write until {@link chains} has it. */
  committing?: number | undefined;
  /** A base that only shortens restores. */
  extra?: PendingBase | undefined;
  /** The last uploaded base, and the weight of the logs since then. */
  base?: { readonly group: number; readonly time: number; logBytes: number };
  isEncrypted: boolean;
  /** The checksum of the wrapped key in the bucket. */
  key?: number | undefined;
  /** Whether the last garbage collection has kept anything for the archive. */
  isHolding?: boolean;
  /** In a Durable Object, the end of the journal that only the archive needs. The checksum of that value ties it to this history. */
  superseded?: { readonly key: string; readonly checksum: number } | undefined;
  /** The unshipped journal, less the journal after the current root. So commits do not change it. */
  heldBytes: number;
  /** At or before the first unshipped commit, on the host's clock and on the database's. */
  since?: number | undefined;
  firstTime?: number | undefined;
  uploadedAt?: number;
  readings?: readonly ClockReading[];
  /** The retention period, if it exceeds the default. It outlasts a lost header, and `status()` needs no bucket call for it. */
  days?: number | undefined;
  pruneAt: number;
  gap?: (Pick<Gap, 'from'> & Partial<Gap>) | undefined;
  failure?: { readonly message: string; readonly count: number; readonly retryAt: number } | undefined;
  conflict?: string;
}

export const DAY_MS = 86_400_000;
const CHECKSUM_DIGITS = 8;

const checksumOfText = (text: string): string => hex(crc32(new TextEncoder().encode(text)), CHECKSUM_DIGITS);

export const homeOf = async (storage: StorageAdapter): Promise<string | undefined> =>
  locationIdOf(storage)?.then(checksumOfText);

export const hasCommits = (state: ShippingState | undefined): boolean =>
  Boolean(state?.progress?.group || state?.chains.at(-1)?.group);

export const tailOf = (log: number, header: LogHeader) => ({ log, checksum: checksumOfText(JSON.stringify(header)) });

/** Whether the bucket has lost the last upload, and a copy of the database has reused its number. */
export const isForeign = ({ tail }: ShippingState, log: number, header: LogHeader | undefined): boolean =>
  header !== undefined && tail?.log === log && tail.checksum !== tailOf(log, header).checksum;

/** Takes the period of an earlier upload, which applies unless the option `days` is set. */
export function inheritPeriod(state: ShippingState, days = 0): void {
  if (days > (state.days ?? ARCHIVE_DAYS)) state.days = days;
}

export const initialState = (now: number, isEncrypted: boolean): ShippingState => ({
  incarnation: newIncarnation(now),
  isNew: true,
  restartFrom: 0,
  chains: [],
  isEncrypted,
  heldBytes: 0,
  pruneAt: now + DAY_MS,
});

export function writeState(storage: StorageAdapter, database: string, state: ShippingState): Promise<void> {
  const json = JSON.stringify(state);
  return storage.put(archiveKey(database), new TextEncoder().encode(checksumOfText(json) + json));
}

export async function readState(storage: StorageAdapter, database: string): Promise<ShippingState | undefined> {
  const value = await getValue(storage, archiveKey(database));
  if (value === undefined) return undefined;
  const text = new TextDecoder().decode(value);
  const json = text.slice(CHECKSUM_DIGITS);
  if (json !== '' && text.startsWith(checksumOfText(json))) return JSON.parse(json);
  console.warn(`snowglobe: the value "${archiveKey(database)}" is damaged, so the archive starts again from a full copy`);
  return undefined;
}

/** The journal key up to which recovery needs no value, if one is known. */
export async function supersededKey(storage: StorageAdapter, database: string): Promise<string | undefined> {
  const { key, checksum } = (await readState(storage, database))?.superseded ?? {};
  const value = key === undefined ? undefined : await getValue(storage, key);
  return value !== undefined && crc32(value) === checksum ? key : undefined;
}
