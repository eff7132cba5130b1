// The hook through which `snowglobe/testing`, a separate bundle, reaches a database. Both use the same registered symbol.
import type { Engine } from './engine.js';

/** The method that forks a database for one run of a scenario. */
export const worldOf: unique symbol = Symbol.for('snowglobe.worldOf');

/** Wraps the engine of such a fork. */
export type Around = (engine: Engine) => Engine;
