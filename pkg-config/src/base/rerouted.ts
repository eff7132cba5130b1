/**
 * The reason why a response must not be sent: another tab has taken over the database, and the call has had no effect. `resend()` sends it to
 * the new owner, and leaves the engine's registers as after a pending call.
 */
export class Rerouted extends Error {
  constructor(readonly resend: () => void) {
    super('Another tab has taken over the database');
  }
}
