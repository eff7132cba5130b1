// The header of an encrypted snapshot. It has a file of its own, so that checking it loads no cipher.

/** Format 13, kind 6 and cipher 1. Releases without encrypted snapshots reject it as newer. */
export const SNAPSHOT_HEADER = /* @__PURE__ */ Uint8Array.from('SNOWGLOB\x0d\0\x06\x01', (letter) => letter.charCodeAt(0));

export const isEncryptedSnapshot = (bytes: Uint8Array): boolean => SNAPSHOT_HEADER.every((byte, at) => byte === bytes[at]);

export const earlierOwnerError = (): Error =>
  new Error(
    'The thread that serves this database runs an earlier release, which cannot encrypt a snapshot. Upgrade it, or pass plaintext: true',
  );
