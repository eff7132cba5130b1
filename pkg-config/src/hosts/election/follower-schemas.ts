// The leader runs TTL for all tabs, by their versions and templates as well as its own.
import { type HandleSchema, otherHandles, updateSweeps } from '../../database/engine/schema-version.js';
import type { Session } from '../../database/engine/session.js';
import { ANY_VERSION, type Settings } from '../../database/options/options.js';
import { storePauses } from '../../database/template/ttl.js';
import type { Hello } from '../remote/protocol.js';

export const schemaOf = ({ version, toolVersion, declaredTtl }: Settings): HandleSchema => ({
  version: version ?? toolVersion,
  declaredTtl,
});

/** Returns the function to call when the follower has left. One of an earlier release names its version only in its first hello. */
export function addFollowerSchema(session: Session, { version = ANY_VERSION, schema = { version } }: Hello): () => void {
  const update = (change: (handles: readonly HandleSchema[]) => HandleSchema[]): void => {
    if (!session.isOpen) return;
    session.change((engine) => {
      otherHandles.set(engine, change(otherHandles.get(engine) ?? []));
      updateSweeps(engine);
    });
    void storePauses(session);
  };
  update((handles) => [...handles, schema]);
  return () => update((handles) => handles.filter((handle) => handle !== schema));
}
