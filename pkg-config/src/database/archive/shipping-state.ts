// The value `{database}/archive` in the primary storage. It is a stored format: see docs/internals/archive.md. It has no item data, and
// is never encrypted, so it stays readable when encryption is enabled.

import type { StorageAdapter } from '../storage/adapter.js';
import { archiveKey, hex } from '../storage/keys.js';
import { getValue } from '../storage/values.js';
import { checksumOf } from './checksum.js';
import { newIncarnation } from './layout.js';
import type { Gap, Progress } from './types.js';

/** A checkpoint to upload. Garbage collection may delete its root, so this has a copy. */
export interface PendingBase {
  readonly generation: number;
  readonly group: number;
  readonly root: readonly number[];
}

export interface ShippingState {
  readonly incarnation: string;
  progress?: Progress | undefined;
  /** Set while the log cannot continue: the least batch that the first of {@link chains} must include. */
  restartFrom: number | undefined;
  /** The bases that start chains, in order. */
  chains: PendingBase[];
  /** A base that only shortens restores. */
  extra?: PendingBase | undefined;
  /** The last uploaded base, and the weight of the logs since then. */
  base?: { readonly group: number; readonly time: number; logBytes: number };
  isEncrypted: boolean;
  /** The checksum of the wrapped key in the bucket. */
  key?: number;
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
  pruneAt: number;
  gap?: (Pick<Gap, 'from'> & Partial<Gap>) | undefined;
  failure?: { readonly message: string; readonly count: number; readonly retryAt: number } | undefined;
  /** The damage that the last pruning has found. */
  damage?: string | undefined;
  conflict?: string;
}

export const DAY_MS = 86_400_000;
const CHECKSUM_DIGITS = 8;

const checksumOfText = (text: string): string => hex(checksumOf(new TextEncoder().encode(text)), CHECKSUM_DIGITS);

export const initialState = (now: number, isEncrypted: boolean): ShippingState => ({
  incarnation: newIncarnation(now),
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
  return value !== undefined && checksumOf(value) === checksum ? key : undefined;
}
