/** The cause of an `EngineFailedError` after the host has terminated a script inside the wasm module. */
export class TerminatedError extends Error {
  override readonly name = 'TerminatedError';

  constructor() {
    super('the host has terminated a request inside the wasm module, for example at its CPU limit');
  }
}
