// Persistence in a browser. Most responses come from memory, so they would outlive the site's data without a check.
import type { ResponseKind } from '../../database/engine/session-persistence.js';
import type { Settings } from '../../database/options/options.js';
import { Persistence } from '../../database/owner/persistence.js';
import type { PersistenceArguments } from '../../database/owner/storage-traits.js';
import { ReadDeadline } from '../../database/storage/read-deadline.js';
import { emptiedError } from './indexeddb-connection.js';
import type { SiteData } from './site-data.js';

export function sitePersistence(site: SiteData, settings: Settings, ...args: PersistenceArguments) {
  const notify = args[6];
  void site.emptied.then(() => notify({ state: 'failing', reason: 'emptied', error: emptiedError(settings.name) }));
  return new SitePersistence(site, new ReadDeadline(settings), ...args);
}

class SitePersistence extends Persistence {
  readonly #site: SiteData;
  readonly #deadline: ReadDeadline;

  constructor(site: SiteData, deadline: ReadDeadline, ...args: ConstructorParameters<typeof Persistence>) {
    super(...args);
    this.#site = site;
    this.#deadline = deadline;
  }

  override whenStored(kind: ResponseKind): Promise<void> | undefined {
    const stored = super.whenStored(kind);
    const intact = this.#site.whenIntact();
    return intact === undefined ? stored : Promise.all([stored, this.#deadline.run('owner', () => intact)]).then();
  }
}
