// The stored form of a data key: `header isWhole:u8 nonce:12 sealed`.
import { joined } from '../../../base/bytes.js';
import { type CryptoKey, cipherOf, KEY_BYTES, randomBytes, TAG_BYTES } from '../../../base/cipher.js';
import { correctByTrial } from '../../../base/flipped-bit.js';
import { NONCE_BYTES } from './frames.js';
import { HEADER_BYTES, headerOf, isEncrypted, Kind, kindOf } from './header.js';

/** A validated master key. */
export type MasterKey = Uint8Array | CryptoKey;

export interface DataKey {
  readonly key: Uint8Array;
  /** False while plaintext values from before the encryption may remain. */
  readonly isWhole: boolean;
}

/** A value of another length was torn by a crash. */
export const WRAPPED_BYTES = HEADER_BYTES + 1 + NONCE_BYTES + KEY_BYTES + TAG_BYTES;

export async function wrapKey({ key, isWhole }: DataKey, masterKey: MasterKey): Promise<Uint8Array> {
  const head = joined([headerOf(Kind.Key), Uint8Array.of(isWhole ? 1 : 0)]);
  const nonce = randomBytes(NONCE_BYTES);
  return joined([head, nonce, await (await cipherOf(masterKey)).seal(key, nonce, head)]);
}

/** The value that a master key unwraps, if `stored` differs from it in one bit. */
export async function correctKey(stored: Uint8Array, masterKeys: readonly MasterKey[]): Promise<Uint8Array | undefined> {
  if (await unwrapWithAny(stored, masterKeys)) return undefined;
  return correctByTrial(stored, WRAPPED_BYTES, (candidate) => unwrapWithAny(candidate, masterKeys));
}

export async function unwrapKey(stored: Uint8Array | undefined, masterKey: MasterKey): Promise<DataKey | undefined> {
  if (stored === undefined) return undefined;
  const headEnd = HEADER_BYTES + 1;
  const [head, nonce] = [stored.subarray(0, headEnd), stored.subarray(headEnd, headEnd + NONCE_BYTES)];
  const isKey = isEncrypted(stored) && kindOf(stored) === Kind.Key && nonce.length === NONCE_BYTES;
  const key = isKey ? await (await cipherOf(masterKey)).open(stored.subarray(headEnd + NONCE_BYTES), nonce, head) : undefined;
  return key && { key, isWhole: head[HEADER_BYTES] === 1 };
}

/** A data key with its stored form, and the master key that unwraps it. */
export interface UnwrappedKey extends DataKey {
  readonly wrapped: Uint8Array;
  readonly masterKey: MasterKey;
}

export async function unwrapWithAny(
  wrapped: Uint8Array | undefined,
  masterKeys: readonly MasterKey[],
): Promise<UnwrappedKey | undefined> {
  for (const masterKey of masterKeys) {
    const key = await unwrapKey(wrapped, masterKey);
    if (key !== undefined) return { ...key, wrapped: wrapped!, masterKey };
  }
  return undefined;
}
