// Resumes the restore jobs of a root object, and starts that of `connect().restore()`.

import { lazyModule } from '../../api/lazy-modules.js';
import type { DatabaseRequest, Restores } from '../../database/archive/restores.js';
import { blockingJob, hasWork, retriedErrors, storedJobs } from '../../database/engine/restore-state.js';
import type { Session } from '../../database/engine/session.js';
import { RESTORE } from './protocol.js';
import type { ObjectService, ServiceHost } from './service.js';
import { decodeJson, NO_BYTES } from './spread/peers.js';

const hasJobs = (session: Session): boolean => session.use((engine) => storedJobs(engine).some((job) => hasWork(engine, job)));

export class ObjectRestores implements ObjectService {
  readonly operations = { [RESTORE]: (body: Uint8Array) => this.#start(decodeJson(body)) };
  readonly #host: ServiceHost;
  /** Calls take turns, so that a repeated one finds the job of the first. */
  #lastStart: Promise<unknown> = Promise.resolve();

  constructor(host: ServiceHost) {
    this.#host = host;
  }

  async attach(session: Session): Promise<void> {
    // DynamoDB's restore operations add jobs too.
    if (this.#host.settings.archive !== undefined || hasJobs(session)) (await this.#restores(session)).resume();
  }

  async #restores(session: Session): Promise<Restores> {
    const { restoresOf } = await lazyModule('archive');
    const restores = restoresOf(session, this.#host.instance().database.settings);
    restores.aroundActivation = (activate) => this.#host.reapplyTemplate(session, activate);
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
    const started = this.#lastStart.then(() => this.#use(start));
    this.#lastStart = started.catch(() => {});
    await started;
    return NO_BYTES;
  }
}
