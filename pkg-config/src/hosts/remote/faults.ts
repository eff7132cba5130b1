// Converts between the state of an owner's storage and the field `faults` of its status.

import { messageOf, reasonOf } from '../../base/error-reason.js';
import { isFull, StorageError } from '../../base/storage-error.js';
import type { StorageState } from '../../database/engine/backend.js';
import type { Fault, Faults, Status } from './protocol.js';

const NO_FAULTS: Faults = {};

const faultOf = (error: unknown): Fault => ({ reason: reasonOf(error), message: messageOf(error) });
const errorOf = (fault: Fault | undefined): StorageError | undefined => fault && new StorageError(fault.reason, fault.message);

export function faultsOf(state: StorageState | undefined): Faults {
  const { fault, error = fault, readError, spaceError, checkpointError } = state ?? {};
  if ((error ?? readError ?? spaceError ?? checkpointError) === undefined) return NO_FAULTS;
  const [write, space] = isFull(error) ? [undefined, error] : [error, spaceError];
  const errors = Object.entries({ write, read: readError, space, checkpoint: checkpointError });
  return Object.fromEntries(errors.flatMap(([kind, cause]) => (cause === undefined ? [] : [[kind, faultOf(cause)]])));
}

export const areSameFaults = (a: Faults | undefined, b: Faults): boolean => a === b || JSON.stringify(a) === JSON.stringify(b);

export function storageStateOf({ faults = NO_FAULTS }: Status): StorageState {
  const error = errorOf(faults.write ?? faults.space);
  return {
    isSaved: error === undefined,
    savedAtElapsed: undefined,
    fault: error?.message,
    error,
    isTaken: error?.reason === 'taken',
    readError: errorOf(faults.read),
    spaceError: errorOf(faults.space),
    checkpointError: errorOf(faults.checkpoint),
  };
}
