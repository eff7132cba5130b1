// The value of a claim of a writer epoch: the state that its owner continues from. Its first batch voids whatever has arrived since.
import type { StorageError } from '../../base/storage-error.js';
import type { StorageAdapter } from '../storage/adapter.js';
import { getValue } from '../storage/values.js';
import type { Found } from './recovery.js';

export const claimValue = ({ writtenTerm, group }: Pick<Found, 'writtenTerm' | 'group'>): Uint8Array =>
  new TextEncoder().encode(`${writtenTerm.toString(16)}-${group.toString(16)}`);

/** Whether a pending claim continues from another state than the one that was found. A claim that is gone may have. */
export async function hasRivalClaim(storage: StorageAdapter, found: Found): Promise<boolean> {
  if (found.group === 0) return false;
  const own = claimValue(found).join();
  for (const key of found.pendingClaims) {
    try {
      const value = await getValue(storage, key);
      // A single byte is a placeholder, which names no state.
      if (value === undefined || (value.length > 1 && value.join() !== own)) return true;
    } catch (error) {
      // It holds no data, so its damage must not reject the database.
      if ((error as Partial<StorageError>).reason !== 'damaged') throw error;
    }
  }
  return false;
}
