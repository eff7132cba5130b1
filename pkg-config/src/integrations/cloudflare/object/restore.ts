// Resumes the restore jobs of a root object, and starts that of `connect().restore()`.

import type { DatabaseRequest, Restores } from '../../../database/archive/restores.js';
import { blockingJob, hasWork, retriedErrors, storedJobs } from '../../../database/engine/restore-state.js';
import type { Session } from '../../../database/engine/session.js';
import { restoresOf } from '../../../deployments/archive/archive.js';
import { putRecord } from '../../../hosts/durable-object/durable-object.js';
import { RESTORE } from '../protocol.js';
import type { ObjectService, ServiceHost } from './service.js';
import { decodeJson, NO_BYTES } from './spread/peers.js';

const FAILURES_KEY = 'snowglobe/restore-failures';
/** The counts that are stored. From the first, the backoff outlasts an idle object, and from the last it is constant. */
const STORED_FAILURES = { min: 8, max: 11 };

const hasJobs = (session: Session): boolean => session.use((engine) => storedJobs(engine).some((job) => hasWork(engine, job)));

export class ObjectRestores implements ObjectService {
  readonly operations = { [RESTORE]: (body: Uint8Array) => this.#start(decodeJson(body)) };
  readonly #host: ServiceHost;
  #storedFailures = 0;
  /** Calls take turns, so that a repeated one finds the job of the first. */
  #lastStart: Promise<unknown> = Promise.resolve();

  constructor(host: ServiceHost) {
    this.#host = host;
  }

  async attach(session: Session): Promise<void> {
    const { ctx, settings } = this.#host;
    const isRestoring = hasJobs(session);
    this.#storedFailures = isRestoring ? Number((await ctx.storage.get(FAILURES_KEY)) ?? 0) : 0;
    // DynamoDB's restore operations add jobs too.
    if (settings.archive !== undefined || isRestoring) (await this.#restores(session)).resume(this.#storedFailures);
  }

  /** If this fails, the backoff only starts over. */
  async #storeFailures(failures: number): Promise<void> {
    const count = failures < STORED_FAILURES.min ? 0 : Math.min(failures, STORED_FAILURES.max);
    if (count === this.#storedFailures || this.#host.isEmpty()) return;
    this.#storedFailures = count;
    const { storage } = this.#host.ctx;
    await (count === 0 ? storage.delete(FAILURES_KEY) : putRecord(storage, FAILURES_KEY, count)).catch(() => {});
  }

  async #restores(session: Session): Promise<Restores> {
    const restores = restoresOf(session, this.#host.instance().database.settings);
    restores.aroundActivation = (activate) => this.#host.reapplyTemplate(session, activate);
    restores.onStep = (failures) => this.#storeFailures(failures);
    return restores;
  }

  /** The engine is not evicted as idle meanwhile. */
  #use(work: (restores: Restores, session: Session) => Promise<void>): Promise<void> {
    return this.#host.loaded((session) => session.track(this.#restores(session).then((restores) => work(restores, session))));
  }

  async #start(request: DatabaseRequest): Promise<Uint8Array> {
    const start = async (restores: Restores, session: Session): Promise<void> => {
      if (this.#host.settings.archive === undefined) {
        throw session.serviceError('ValidationException', 400, 'restore() needs the option archive in options()');
      }
      if (restores.jobFor(request) !== undefined) return session.flush();
      // One that makes no progress can be replaced.
      const isBusy = session.use((engine) => {
        const job = blockingJob(engine);
        return job !== undefined && hasWork(engine, job) && !retriedErrors.has(engine);
      });
      if (isBusy)
        throw session.serviceError('ResourceInUseException', 400, 'Another restore is running: wait for it, or call destroy()');
      await restores.restoreDatabase(request);
    };
    const run = () => this.#host.instance().database.retryIfInterrupted(() => this.#use(start));
    const started = this.#lastStart.then(() => {
      const { settings, instance } = this.#host;
      return (settings.archive && instance().migration?.withoutAttempt(run)) ?? run();
    });
    this.#lastStart = started.catch(() => {});
    await started;
    return NO_BYTES;
  }
}
