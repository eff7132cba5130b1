// For tests that run as root, and start a process as another user. That user may be unable to read the checkout, the cache and TMPDIR.

import { tmpdir } from 'node:os';

/** The user `nobody`, if this process can change to it. */
export const NOBODY = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;

/** A folder for temporary files that this user can enter. */
export const publicTmpdir = () => (NOBODY ? '/tmp' : tmpdir());
