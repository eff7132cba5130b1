// The stored state of `restoreIfEmpty`: the name of a subscription on a reserved source. See docs/internals/storage-format.md.

import type { Engine } from '../engine/engine.js';
import { namesOf, setNames, TTL_OFF } from '../engine/restore-state.js';
import { TEMPLATE_TTL } from '../engine/template-ttl.js';
import type { Cut } from './types.js';

const SERVER = '#server';

/** A database that serves has none. */
export type ServerState =
  /** From the first commit until the restored database is archived. */
  | 'restoring'
  /** The same, once it is known that sync replicas need no reload. */
  | 'restoring clean'
  /** It was closed with this commit batch, and had no unhandled stream records. */
  | `closed ${number}`
  /** It was opened again, but its archive may still end with that batch. */
  | 'reopened';

export const serverState = (engine: Engine) => namesOf(engine, SERVER)[0] as ServerState | undefined;

export const isRestoring = (engine: Engine): boolean => serverState(engine)?.startsWith('restoring') === true;

export const setServerState = (engine: Engine, state?: ServerState): void => setNames(engine, SERVER, state ? [state] : []);

/** Without positions, a subscription reads the new streams from their start, so it also gets the writes that precede `subscribe()`. */
export function inheritSubscriptions(engine: Engine, subscriptions: readonly [string, string][], { positions }: Cut): void {
  for (const [source, name] of subscriptions) {
    if (source === TTL_OFF || source === TEMPLATE_TTL || !source.startsWith('#'))
      engine.subscriptions('open', source, name, [], []);
  }
  const closed: ServerState = `closed ${positions[0]!.group}`;
  const isClean = subscriptions.some(([source, name]) => source === SERVER && name === closed);
  setServerState(engine, isClean ? 'restoring clean' : 'restoring');
}
