import type { Jobs } from '../jobs/jobs.js';

/** The properties of a host. They are passed in at the opening, so that the database never has to detect one. */
export interface Host {
  /** Whether I/O, timers and promises end with the request that created them, whose CPU time and calls are limited. */
  readonly isRequestScoped: boolean;
  /** Whether work can continue on timers, and yield to the event loop. */
  readonly hasTimers: boolean;
  /** The default of `memoryLimitBytes`, if the host has less memory than WebAssembly can address. */
  readonly memoryBytes: number | undefined;
  /** Set by a host that replaces engines, so that their jobs outlive them. */
  readonly jobs?: Jobs;
}
