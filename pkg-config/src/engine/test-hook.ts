// The door between a database and `snowglobe/testing`, which is a bundle of its own: both name it by the same symbol.
import type { Engine } from './engine.js';

/** Names the method of a database that makes a world of it. */
export const worldOf: unique symbol = Symbol.for('snowglobe.worldOf');

/** Puts something around the engine of a world. */
export type Around = (engine: Engine) => Engine;
