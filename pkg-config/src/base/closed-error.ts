// Apart from errors.ts, so that `snowglobe/kv/client` does not bundle AWS's exceptions.
import { brand } from './error-brand.js';

/** The database is closed. Open it again. */
export class DatabaseClosedError extends Error {
  override readonly name = 'DatabaseClosedError';
  readonly code = 'DatabaseClosedError';

  constructor() {
    super('The database is closed: open it again');
  }

  static {
    brand(DatabaseClosedError, 'DatabaseClosedError');
  }
}
