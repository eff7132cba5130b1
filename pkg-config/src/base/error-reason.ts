// Describes any error as a storage failure. The index uses this, so it must import no storage code.
import { isFull, StorageError, type StorageErrorReason } from './storage-error.js';

export const reasonOf = (error: unknown): StorageErrorReason =>
  error instanceof StorageError ? error.reason : isFull(error) ? 'full' : 'failed';
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
