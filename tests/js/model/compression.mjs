// How well a run's items compress, and which of its openings compress them.

import { incompressibleString } from '../../support/incompressible.mjs';
import { generator } from '../support/random.mjs';

/** Items are slices of it. It is so much longer than a block that neighbours rarely overlap. */
const NOISE = incompressibleString(2 ** 21, 'model');
/** A dot, and the start of an LZ4 match that repeats it more than 500 times. */
const COMPRESSED_DOTS = Buffer.from('.\x01\x00\xff\xff', 'latin1');

export class Compression {
  #world;
  /** Its own, so that these features do not change the steps of a seed. */
  #random;
  /** The share of items that are one repeated byte. */
  #share;
  #offset = 0;

  constructor(world) {
    const { has, seed } = world;
    this.#world = world;
    this.#random = generator(Math.imul(seed + 1, 0x85ebca6b));
    this.#share = has.compressible ? (seed % 5 === 0 ? 0.5 : 1) : 0;
  }

  /** Extends `text` to `bytes`. */
  pad(text, bytes) {
    if (bytes <= text.length || this.#random.next() < this.#share) return text.padEnd(bytes, '.');
    const start = this.#offset + bytes > NOISE.length ? 0 : this.#offset;
    this.#offset = start + bytes - text.length;
    return text + NOISE.slice(start, this.#offset);
  }

  /** For work that depends on stored sizes. */
  async withIncompressibleItems(work) {
    const share = this.#share;
    this.#share = 0;
    await work();
    this.#share = share;
  }

  /** Those of the next opening. */
  options() {
    const { has } = this.#world;
    return has.uncompressed || (has.compressionChanges && this.#random.next() < 0.4) ? { compression: false } : {};
  }

  /** The option must reach every engine: those of other tabs, regions and shards too. */
  audit() {
    const world = this.#world;
    if (!world.has.compressible || !world.deployment.contains(COMPRESSED_DOTS)) return;
    world.check(!world.has.uncompressed, 'a value is compressed despite `compression: false`');
    world.count('compressed storages');
  }
}
