import type { Engine } from '../engine/engine.js';
import type { Driver } from './driver.js';
import type { LogObserver } from './log-observer.js';
import type { OwnerLog } from './owner-log.js';

/** The archive's access to the log of a single owner. */
export interface ObservedLog {
  /** The keys of the stored journal, as far as they are known. */
  readonly journalKeys: ReadonlySet<string>;
  /** Adds a key that recovery did not need. */
  addJournalKey(key: string): void;
  /** Makes the next batch begin a new value. */
  sealJournal(): void;
  /** Calls the engine. Returns undefined once that is gone. */
  use<Result>(call: (engine: Engine) => Result): Result | undefined;
  /** Must precede the first write. */
  observe(observer: LogObserver): void;
}

export const observedLog = (log: OwnerLog, driver: Driver): ObservedLog => ({
  get journalKeys() {
    return log.journal.keys;
  },
  addJournalKey: (key) => log.journal.keys.add(key),
  sealJournal: () => log.journal.seal(),
  use: (call) => driver.use(call),
  observe(observer) {
    log.observer = observer;
  },
});
