import { supports } from '../../../state/target.js';

/** Why the connected database cannot run a statement of this kind, if it cannot. */
export function unsupportedReason(kind: 'read' | 'write'): string | undefined {
  if (!supports('partiql')) return 'This database does not support PartiQL.';
  return kind === 'write' && !supports('writes')
    ? 'This statement modifies the table, but the connection is read-only.'
    : undefined;
}
