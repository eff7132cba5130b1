// Holds a session's calls at the gate of a replica.

import { Decoder } from '../../base/codec/decoder.js';
import { responseWindow } from '../../base/codec/host-buffers.js';
import type { EncodedRequest } from './backend.js';
import { Pending } from './pending.js';
import type { CallGate, Resume } from './replica-hooks.js';
import type { Session } from './session.js';
import { SupersededError } from './superseded-error.js';

/** Undefined for bytes that are no request, which the engine rejects. */
export function decodeRequest(bytes: Uint8Array): unknown {
  try {
    return bytes.length > 0 && new Decoder(responseWindow(bytes), 'json').decodeTree(0);
  } catch {
    return undefined;
  }
}

export const isGated = (gate: CallGate | undefined, { operation, bytes }: EncodedRequest): boolean =>
  gate?.covers(operation, () => decodeRequest(bytes)) === true;

/** Undefined if the call need not wait at the gate. */
export function holdAtGate<Result>(
  session: Session,
  { operation, bytes, id }: EncodedRequest,
  run: () => Result | Pending<Result>,
): Pending<Result> | undefined {
  // The gate must not reject the retry of a write that an earlier owner has executed.
  if (id?.isRetry && session.useStored((engine) => engine.keptAnswer(id.client, id.number)) !== undefined) return undefined;
  const pending = new Pending<Result>();
  let isCancelled = false;
  pending.onCancel = () => (isCancelled = true);
  const resume: Resume = (error, isRejection) => {
    if (isCancelled) return;
    if (session.isSuperseded) pending.reject(new SupersededError(session.rejection!.message, false));
    else if (error) pending.reject(session.rejection ?? (isRejection ? error : session.unavailable(error)));
    else pending.adopt(run);
  };
  return session.gate!.holds(operation, () => decodeRequest(bytes), resume) ? pending : undefined;
}
