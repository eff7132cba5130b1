// Apart from errors.ts, so that `snowglobe/kv/client` does not bundle AWS's exceptions.

/** The database is closed. */
export class DatabaseClosedError extends Error {
  override readonly name = 'DatabaseClosedError';
  readonly code = 'DatabaseClosedError';

  constructor() {
    super('The database is closed: open it again');
  }
}
