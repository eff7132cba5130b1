// The services of an object: dispatches their operations, loads and resets.

import type { Session } from '../../../database/engine/session.js';
import type { ObjectArchive } from './archive/object-archive.js';
import { objectBackups } from './archive/object-backups.js';
import { layoutService } from './layout.js';
import { ObjectRestores } from './restore.js';
import type { ObjectService, OperationHandler, ServiceHost } from './service.js';
import { statusService } from './status-service.js';

function createServices(host: ServiceHost, archive: ObjectArchive): ObjectService[] {
  return [
    ...archive.services,
    new ObjectRestores(host),
    objectBackups(host, archive),
    statusService(host),
    layoutService(host),
  ];
}

export class Services {
  readonly operations: ReadonlyMap<string, OperationHandler>;
  readonly shardOperations: ReadonlyMap<string, OperationHandler>;
  readonly #all: readonly ObjectService[];

  constructor(host: ServiceHost, archive: ObjectArchive) {
    this.#all = createServices(host, archive);
    this.operations = new Map(this.#all.flatMap(({ operations = {} }) => Object.entries(operations)));
    this.shardOperations = new Map(this.#all.flatMap(({ shardOperations = {} }) => Object.entries(shardOperations)));
  }

  async attach(session: Session): Promise<void> {
    await Promise.all(this.#all.map((service) => service.attach?.(session)));
  }

  reset(): void {
    for (const service of this.#all) service.reset?.();
  }
}
