// What the connected database supports. The console offers nothing else.
import type { Features } from '../backend/features.js';
import { backend, writeObstacle } from './connection.js';
import { isEmbedded, isProxied } from './host.js';
import { mayControl } from './region.js';

/** `samples` is sample data and the set-up guide, which do not belong in an application's database. */
export type Capability = keyof Features | 'writes' | 'faults' | 'samples';

/** `undefined` requires nothing. */
export function supports(capability: Capability | undefined): boolean {
  if (capability === undefined) return true;
  const target = backend.value;
  // A server and the console's own database are known in advance, so their views work while the console connects.
  if (target === undefined) return !isEmbedded && !isProxied && capability !== 'faults';
  switch (capability) {
    case 'writes':
      return !target.isReadOnly && writeObstacle.value === undefined;
    case 'faults':
      return mayControl.value;
    case 'samples':
      return target.kind === 'browser' || target.kind === 'endpoint';
    default:
      return target.features[capability];
  }
}

/** True if requests may be billed, so that scans and polling need the user's consent. */
export function isMetered(target = backend.value): boolean {
  return target?.features.unmeteredReads === false;
}
