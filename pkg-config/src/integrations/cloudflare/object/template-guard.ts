// Checks the TTLs and primary keys against `static template` at every load, even if its digest is unchanged.
import type { Report } from '../../../api/status/report.js';
import { hostMicrotask } from '../../../base/host-timers.js';
import type { EncodedRequest } from '../../../database/engine/backend.js';
import type { Engine } from '../../../database/engine/engine.js';
import { blockingJob } from '../../../database/engine/restore-state.js';
import { handlePolicy, otherHandles, ownHandle, schemaState } from '../../../database/engine/schema-version.js';
import type { Session } from '../../../database/engine/session.js';
import type { Settings } from '../../../database/options/options.js';
import type { TableDefinition } from '../../../database/template/definition.js';
import { KEY_REMEDY, keyDifferences, keyMessage, rejectKeys } from '../../../database/template/drift.js';
import { lintTemplate } from '../../../database/template/lint.js';
import { plainTables } from '../../../database/template/saved.js';
import { declaredTtlOf } from '../../../database/template/ttl.js';
import { isAccessCheck } from './migration/migration.js';
import { digestOf, MergedTemplate, tablesOf } from './schema.js';

/** By digest, region and account. An isolate reads a template once for all its tenants. */
const known = new Map<string, readonly TableDefinition[]>();
const KNOWN_MAX = 16;

/** @throws TypeError for an unknown field. The application of the template reports its other errors. */
async function checkedTables(settings: Settings, template: string | object): Promise<readonly TableDefinition[]> {
  const key = [await digestOf(template), settings.region, settings.account].join();
  let tables = known.get(key);
  if (tables !== undefined) return tables;
  for (const source of template instanceof MergedTemplate ? template.sources : [template]) lintTemplate(source);
  tables =
    plainTables(template) ??
    (await tablesOf(settings, template).catch((error) => (error instanceof TypeError ? Promise.reject(error) : undefined)));
  if (known.size >= KNOWN_MAX) known.clear();
  if (tables !== undefined) known.set(key, tables);
  return tables ?? [];
}

export class TemplateGuard {
  /** As of the last load. */
  tables: readonly TableDefinition[] = [];
  /** Cleared once the keys were found equal, so that requests pay nothing. */
  #isInDoubt = false;

  /** To be called before the engine has a session, which starts its sweeps. @throws TypeError */
  async prepare(engine: Engine, settings: Settings, template: string | object | undefined): Promise<void> {
    this.tables = template === undefined ? [] : await checkedTables(settings, template);
    otherHandles.set(engine, [{ version: ownHandle(engine).version, declaredTtl: declaredTtlOf(this.tables) }]);
    this.doubt();
  }

  /** To be called when the tables were replaced. */
  doubt(): void {
    this.#isInDoubt = true;
  }

  /** For the end of an upgrade. @throws Error */
  checkKeys(session: Session): void {
    rejectKeys(session.use((engine) => keyDifferences(engine, this.tables)));
  }

  #keyProblem(session: Session | undefined): string | undefined {
    if (!this.#isInDoubt || !session?.isOpen) return undefined;
    return session.use((engine) => {
      // An upgrade or a restore may still replace the table.
      if (handlePolicy(schemaState(engine), ownHandle(engine)).stored !== 'current' || blockingJob(engine)) return undefined;
      const found = keyDifferences(engine, this.tables);
      this.#isInDoubt = found.length > 0;
      return this.#isInDoubt ? keyMessage(found) : undefined;
    });
  }

  /** See `ReloadingBackend.hold`. */
  hold(session: Session | undefined, request: EncodedRequest, fail: (error: Error) => void): (() => void) | undefined {
    const problem = this.#keyProblem(session);
    if (problem === undefined || request.operation === 'GetRecords' || isAccessCheck(request)) return undefined;
    const error = session!.serviceError('ServiceUnavailable', 503, `${problem}. ${KEY_REMEDY}`);
    hostMicrotask(() => fail(error));
    return () => {};
  }

  addProblems(report: Report, session: Session): void {
    const problem = this.#keyProblem(session);
    if (problem !== undefined) report.add('critical', 'keyDiffers', problem, KEY_REMEDY);
  }
}
