// The services of an object: dispatches their operations, and runs their share of the alarm.

import type { Session } from '../../database/engine/session.js';
import { NEVER } from './alarm.js';
import type { ObjectArchive } from './archive/object-archive.js';
import { objectBackups } from './archive/object-backups.js';
import { ObjectRestores } from './restore.js';
import type { ObjectService, OperationHandler, ServiceHost } from './service.js';
import { statusService } from './status-service.js';

function createServices(host: ServiceHost, archive: ObjectArchive): ObjectService[] {
  return [...archive.services, new ObjectRestores(host), objectBackups(host, archive), statusService(host)];
}

export class Services {
  readonly operations: ReadonlyMap<string, OperationHandler>;
  readonly shardOperations: ReadonlyMap<string, OperationHandler>;
  readonly #all: readonly ObjectService[];
  /** A run outlasts an alarm that times out or is interrupted, and the next alarm waits for it. */
  readonly #runs = new Map<ObjectService, Promise<void>>();

  constructor(host: ServiceHost, archive: ObjectArchive) {
    this.#all = createServices(host, archive);
    this.operations = new Map(this.#all.flatMap(({ operations = {} }) => Object.entries(operations)));
    this.shardOperations = new Map(this.#all.flatMap(({ shardOperations = {} }) => Object.entries(shardOperations)));
  }

  get nextTime(): number {
    return Math.min(...this.#all.map(({ nextTime = NEVER }) => nextTime));
  }

  async attach(session: Session): Promise<void> {
    await Promise.all(this.#all.map((service) => service.attach?.(session)));
  }

  async run(until: number): Promise<void> {
    for (const service of this.#all) {
      if (this.#runs.has(service) || (service.nextTime ?? NEVER) > Date.now()) continue;
      const run = service.run?.(until).finally(() => this.#runs.delete(service));
      if (run !== undefined) this.#runs.set(service, run);
    }
    await Promise.all(this.#runs.values());
  }

  reset(): void {
    for (const service of this.#all) service.reset?.();
  }
}
