// The identity by which a tab detects that its database has been upgraded, or deleted and created again, also if it has missed the announcement.
import { isIncomplete, type SchemaState } from '../../database/engine/schema-policy.js';
import { INCOMPLETE } from '../../database/engine/schema-version.js';
import type { SharedOptions } from '../remote/protocol.js';

/** The database that a tab works with. */
export interface Identity extends SchemaState {
  /** The id of the IndexedDB database, if it has one. */
  readonly instance: string | undefined;
}

export const isReplaced = (known: Identity, { instance }: Identity): boolean =>
  known.instance !== undefined && instance !== undefined && known.instance !== instance;

export const isUpgraded = (known: SchemaState, found: SchemaState): boolean =>
  found.version > known.version || found.target > known.target;

/** The identity as options of a `welcome`. A release that does not know of incomplete upgrades reads only `version`. */
export const identityOptions = ({ instance, ...schema }: Identity): SharedOptions =>
  isIncomplete(schema) ? { instance, version: INCOMPLETE, upgrade: schema } : { instance, version: schema.version };

export function identityOf(options: SharedOptions | undefined): Identity {
  const { instance, version = 0, upgrade } = (options ?? {}) as Partial<Identity & { upgrade: SchemaState }>;
  return { instance, version, target: version, ...upgrade };
}
