// The messages between a page and the worker that runs one example.

export const LOAD_FAILURE = 'The engine could not be loaded. Check your connection, and run the example again.';

export interface RunRequest {
  readonly code: string;
  /** The named blocks of the page, by their specifiers, such as `./shop.ts`. */
  readonly files: ReadonlyMap<string, string>;
  /** Whether the code assumes the README's `db` and `doc`. */
  readonly usesReadme: boolean;
}

export interface Printed {
  /** The stream on which Node would print it, or the failure that ends the run. */
  readonly type: 'stdout' | 'stderr' | 'failed';
  readonly text: string;
}

export type RunEvent =
  | Printed
  /** The last statement has run. Timers and subscriptions can still print. */
  | { readonly type: 'finished' };
