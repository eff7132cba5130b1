/** Whether an exception is a WebAssembly trap. */
export function isTrap(error: unknown): boolean {
  const name = error instanceof Error ? error.name : '';
  // An earlier trap has left the engine borrowed, and there was no stack left to report it.
  const isBorrowed = name === 'Error' && (error as Error).message.startsWith('recursive use of an object');
  // Firefox reports a stack overflow as an InternalError. An InvariantError is no trap, but ends its engine in the same way.
  return /^(Runtime|Internal|Invariant|Terminated)Error$/.test(name) || error instanceof RangeError || isBorrowed;
}
