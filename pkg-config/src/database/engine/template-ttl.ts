// The TTL settings that a template has enabled. Only those are paused when a later template lacks them: the application may have enabled any
// other one by hand. Like the schema version, the facts are the names of subscriptions. See docs/internals/upgrades.md.
import type { DeclaredTtl } from '../options/options.js';
import type { Engine } from './engine.js';
import { namesOf, setNames } from './restore-state.js';

export const TEMPLATE_TTL = '#template-ttl';

export interface TtlSetting {
  readonly table: string;
  readonly attribute: string;
  /** It grows with each UpdateTimeToLive. */
  readonly changeableAt: number;
  /** The last verdict of a template. It holds for openings that do not define the table, such as those of the CLI. */
  readonly isPaused?: boolean;
}

/** The tables whose TTL is on. */
function ttlSettings(engine: Engine): TtlSetting[] {
  const fields = engine.ttlTables();
  return fields.flatMap((table, at) =>
    at % 3 ? [] : { table, attribute: fields[at + 1]!, changeableAt: Number(fields[at + 2]) },
  );
}

/** The settings that a template has enabled. */
export function templateTtl(engine: Engine): TtlSetting[] {
  const facts = namesOf(engine, TEMPLATE_TTL).map((name) => name.split(' '));
  return (facts.length > 0 ? ttlSettings(engine) : []).flatMap((setting) => {
    // A load lowers the setting's time if the clock was set back.
    const fact = facts.find(([table, time]) => table === setting.table && Number(time) >= setting.changeableAt);
    return fact ? { ...setting, isPaused: fact[2] === 'paused' } : [];
  });
}

export function setTemplateTtl(engine: Engine, settings: readonly TtlSetting[]): void {
  const names = settings.map(({ table, changeableAt, isPaused }) => `${table} ${changeableAt}${isPaused ? ' paused' : ''}`);
  setNames(engine, TEMPLATE_TTL, names);
}

/** Records that a template has enabled the settings that match. */
export function markTemplateTtl(engine: Engine, matches: (setting: TtlSetting) => boolean): void {
  const known = templateTtl(engine);
  const added = ttlSettings(engine).filter(
    (setting) => matches(setting) && !known.some(({ table }) => table === setting.table),
  );
  if (added.length > 0) setTemplateTtl(engine, [...known, ...added]);
}

/** One template that declares a TTL runs it. So old and new releases can be open together, and a hot reload takes effect. */
export function isPausedBy(declared: DeclaredTtl, { table, attribute, isPaused = false }: TtlSetting): boolean {
  const own = declared.filter((definition) => definition.table === table);
  return own.length === 0 ? isPaused : !own.some((definition) => definition.attribute === attribute);
}
