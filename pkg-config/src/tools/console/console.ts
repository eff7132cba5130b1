// `snowglobe/console`: opens the console on a page's own database.
import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import { Panel } from './panel.js';

/** A database of `snowglobe` or `snowglobe/core`, or a handle from `Snowglobe.lazy()` or `snowglobe/connect`. */
export interface ConsoleDatabase {
  /** Returns the options for an AWS SDK client. */
  clientConfig(): object;
}

/** The options of {@link openConsole}. */
export interface ConsoleOptions {
  /**
   * Starts as a button. Until it is pressed, the console is not loaded and does not use the database. Once the user has collapsed or
   * expanded it, that choice holds for the tab. Default: false.
   */
  collapsed?: boolean;
}

/** The result of {@link openConsole}. */
export interface ConsolePanel {
  /** Removes the console, unless a later call has given it another database. The database stays open. */
  close(): void;
}

/** On the global object, because a hot reload may evaluate this module again. */
const PANEL = Symbol.for('snowglobe.console');

/**
 * Shows a database in a panel at the bottom of the page. A page has one panel: a later call replaces its database. Without a document,
 * as during server rendering, it does nothing.
 *
 * With `snowglobe/core` or `snowglobe/connect`, the panel has no backups, metrics, request log or cluster view. Only its JSON editor
 * needs `style-src 'unsafe-inline'`. Without a bundler, serve the whole package and import `dist/console.js`.
 *
 * @throws TypeError for invalid arguments
 */
export function openConsole(db: ConsoleDatabase | PromiseLike<ConsoleDatabase>, options: ConsoleOptions = {}): ConsolePanel {
  if (typeof document === 'undefined') return { close() {} };
  if (!('clientConfig' in Object(db) || 'then' in Object(db))) {
    throw new TypeError('openConsole() expects a database, a handle or the promise from Snowglobe.open()');
  }
  expect(isRecord(options), 'options', options, 'an object');
  rejectUnknown('option', options, ['collapsed']);
  const { collapsed = false } = options as ConsoleOptions;
  expect(typeof collapsed === 'boolean', 'collapsed', collapsed, 'a boolean');
  // The panel shows an opening error once it has loaded.
  Promise.resolve(db).catch(() => {});

  const page = globalThis as { [PANEL]?: Panel };
  page[PANEL] ??= new Panel(collapsed);
  const panel = page[PANEL];
  panel.show(db);
  return {
    close() {
      if (page[PANEL] !== panel || panel.source !== db) return;
      delete page[PANEL];
      panel.remove();
    },
  };
}
