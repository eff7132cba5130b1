// Moves the temporary directory to memory, for tests that flush thousands of files and do not depend on a disk.

import { existsSync, statfsSync } from 'node:fs';
import { isFullScale } from './scale.mjs';

const TMPFS = '/dev/shm';
/** A container has only 64 MB by default. */
const FREE_BYTES_MIN = 2 ** 30;

if (!isFullScale && existsSync(TMPFS)) {
  const { bavail, bsize } = statfsSync(TMPFS);
  if (bavail * bsize >= FREE_BYTES_MIN) process.env.TMPDIR = TMPFS;
}
