// The application's schema version: the option `version` of `Snowglobe.open()`.
//
// It is stored as the name of a stream subscription on a reserved source. That puts it in the journal, so it is committed in order with the
// upgrade's writes, fenced and encrypted like them, and preserved by releases that do not know it.
import { StorageError } from '../../base/storage-error.js';
import { ANY_VERSION, type DeclaredTtl, NO_VERSION } from '../options/options.js';
import type { Engine } from './engine.js';
import { namesOf } from './restore-state.js';
import { isIncomplete, type SchemaPolicy, type SchemaState, schemaPolicy } from './schema-policy.js';
import { isPausedBy, type TtlSetting, templateTtl } from './template-ttl.js';

/** Neither is a table name or an ARN. */
const VERSION = '#version';
const UPGRADE = '#upgrade';

/** The version that earlier releases read during an incomplete upgrade, so that they reject every `version` as too old. */
export const INCOMPLETE = Number.POSITIVE_INFINITY;

export const schemaState = (engine: Engine): SchemaState => parseSchemaState((source) => namesOf(engine, source));

/** `names` returns the names of a source's subscriptions. */
export function parseSchemaState(names: (source: string) => string[]): SchemaState {
  const [stored = '0'] = names(VERSION);
  const [name = stored] = Number(stored) === INCOMPLETE ? names(UPGRADE) : [];
  const [version = 0, target = version] = name.split('-').map(Number);
  return { version, target };
}

export const schemaVersion = (engine: Engine): number => schemaState(engine).version;

/** Whether an opening with this `version` is going to be rejected, so that it must not change the encryption. */
export const isNewerThan = (engine: Engine, version: number | undefined): boolean =>
  version !== undefined && schemaPolicy(schemaState(engine), { version }).stored === 'newer';

/** The schema options of one handle. */
export interface HandleSchema {
  /** The option `version`, or `ANY_VERSION`. */
  readonly version?: number | undefined;
  readonly declaredTtl?: DeclaredTtl | undefined;
}

/** The handles that an engine has besides that of its options: followers, or an object's template. Call {@link updateSweeps} after a change. */
export const otherHandles = /* @__PURE__ */ new WeakMap<Engine, readonly HandleSchema[]>();
/** The templates of the handles that may sweep. An engine has no entry while there is none. */
const sweeping = /* @__PURE__ */ new WeakMap<Engine, DeclaredTtl>();

export function ownHandle(engine: Engine): HandleSchema {
  const wanted = engine.wantedVersion();
  return {
    version: wanted > 0 || wanted === ANY_VERSION ? wanted : undefined,
    declaredTtl: JSON.parse(engine.declaredTtl() ?? '[]'),
  };
}

export const handlePolicy = (state: SchemaState, { version }: HandleSchema, wasCurrent = false): SchemaPolicy =>
  schemaPolicy(state, { version: version === ANY_VERSION ? state.version : version, wasCurrent });

/**
 * An engine starts with its sweeps paused, except a fork or a shard. Call this whenever its stored version may have changed. Returns whether
 * it sweeps.
 */
export function updateSweeps(engine: Engine, wasCurrent = false): boolean {
  if (engine.wantedVersion() === 0) return true;
  const state = schemaState(engine);
  const all = [ownHandle(engine), ...(otherHandles.get(engine) ?? [])];
  const allowed = all.filter((handle) => handlePolicy(state, handle, wasCurrent).maySweep);
  const maySweep = allowed.length > 0;
  const settings = templateTtl(engine);
  const isPaused = (name: string): boolean => settings.some(({ table, isPaused }) => isPaused && table === name);
  // A tool's template may be that of any release, so it resumes nothing that the application has paused.
  const declared = (maySweep ? allowed : all).flatMap(({ version, declaredTtl = [] }) =>
    version === ANY_VERSION && state.target > 0 ? declaredTtl.filter(({ table }) => !isPaused(table)) : declaredTtl,
  );
  if (maySweep) sweeping.set(engine, declared);
  else sweeping.delete(engine);
  const paused = settings.flatMap((setting) => (isPausedBy(declared, setting) ? setting.table : []));
  engine.allowSweeps(maySweep, paused);
  return maySweep;
}

/** Whether its sweeps wait for a handle with `version`. An opening that has one ends its pause by itself, or reports why it cannot. */
export const lacksVersion = (engine: Engine): boolean => engine.wantedVersion() === NO_VERSION && !sweeping.has(engine);

/** The TTL settings of templates with the verdicts of the open handles, if those differ from the stored ones. */
export function changedPauses(engine: Engine): TtlSetting[] | undefined {
  const declared = sweeping.get(engine);
  if (declared === undefined) return undefined;
  const stored = templateTtl(engine);
  const settings = stored.map((setting) => ({ ...setting, isPaused: isPausedBy(declared, setting) }));
  return settings.some(({ isPaused }, at) => isPaused !== stored[at]!.isPaused) ? settings : undefined;
}

/** The removals and the additions are in the same commit batch. */
export function setSchemaState(engine: Engine, state: SchemaState): void {
  for (const source of [VERSION, UPGRADE]) {
    for (const name of namesOf(engine, source)) engine.subscriptions('remove', source, name, [], []);
  }
  const add = (source: string, name: string | number) => engine.subscriptions('open', source, String(name), [], []);
  if (isIncomplete(state)) {
    add(VERSION, INCOMPLETE);
    add(UPGRADE, `${state.version}-${state.target}`);
  } else if (state.version > 0) add(VERSION, state.version);
  updateSweeps(engine);
}

export const newerVersionError = (database: string, stored: SchemaState, requested: number): StorageError =>
  Object.assign(
    new StorageError(
      'newer',
      `the database "${database}" has ${isIncomplete(stored) ? 'an incomplete upgrade to ' : ''}version ${stored.target}, so it cannot be opened with version ${requested}: use the latest release of the application`,
    ),
    // A page whose worker has restarted reports it as a `versionchange`.
    { newVersion: stored.target },
  );
