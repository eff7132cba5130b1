// What a database may do by itself, given its stored schema version and the application's. Every host uses this, and only schedules the
// work. See docs/internals/upgrades.md.

export interface SchemaState {
  /** The version of the last complete upgrade, or 0. */
  readonly version: number;
  /** The highest version whose upgrade has changed the data, and so the lowest that may open it. */
  readonly target: number;
}

export const isIncomplete = ({ version, target }: SchemaState): boolean => target > version;

export interface Opening {
  /** The option `version`. Without it, any database is current, but one that has a version is not maintained. */
  readonly version: number | undefined;
  /** Whether it has an `upgrade`, and that has not returned yet. */
  readonly awaitsUpgrade?: boolean;
  /** Set on a shared store once it has been allowed to sweep. It then continues beside later releases. */
  readonly wasCurrent?: boolean;
}

export interface SchemaPolicy {
  /** The stored version, compared with the opening's. Requests are served only if it is current. */
  readonly stored: 'older' | 'current' | 'newer';
  /** An upgrade may extend the lifetime of expired items, or disable their TTL. */
  readonly maySweep: boolean;
  /** An older instance, or a rollback after a failed attempt, would sweep the items that `upgrade` has yet to exempt. */
  readonly mayEnableTtl: boolean;
  /** An earlier template would bring back what an upgrade has removed. */
  readonly mayApplyTemplate: boolean;
  /** Without `version`, the template may be that of any release. So it only creates the missing tables. */
  readonly mayChangeTables: boolean;
}

function compare(state: SchemaState, version: number | undefined): SchemaPolicy['stored'] {
  if (version === undefined) return 'current';
  if (state.target > version) return 'newer';
  return state.version < version ? 'older' : 'current';
}

export function schemaPolicy(
  state: SchemaState,
  { version, awaitsUpgrade = false, wasCurrent = false }: Opening,
): SchemaPolicy {
  const stored = compare(state, version);
  const lacksVersion = version === undefined && state.target > 0;
  return {
    stored,
    maySweep: lacksVersion ? wasCurrent && !isIncomplete(state) : stored === 'current' || (stored === 'newer' && wasCurrent),
    mayEnableTtl: stored !== 'older' || !awaitsUpgrade,
    mayApplyTemplate: stored !== 'newer',
    mayChangeTables: !lacksVersion,
  };
}
