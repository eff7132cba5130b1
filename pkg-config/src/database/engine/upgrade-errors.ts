// The errors of an atomic upgrade.

import { StorageError } from '../../base/storage-error.js';

const OPT_OUT = 'or pass atomicUpgrade: false';

export const inUpgradeError = (action: string): Error =>
  new Error(
    `${action} cannot run inside upgrade, whose changes are stored only at its end. Do that after the opening, ${OPT_OUT}`,
  );

export const noRoomError = (cause: unknown): StorageError =>
  new StorageError('full', `the storage has no room for both the old and the upgraded data. Provide more space, ${OPT_OUT}`, {
    cause,
  });
