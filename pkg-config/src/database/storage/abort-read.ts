// Separate from the deadline, so that the adapters do not bring it into the start-up bundle.

/** A method of the promise of a built-in adapter's read. It releases what the read holds, such as a socket. */
export const abortRead = Symbol('abortRead');
