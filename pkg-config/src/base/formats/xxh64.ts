// Streaming XXH64 with seed 0, the checksum of Zstandard frames. Published implementations compile WebAssembly at run time, which Workers forbid.
import { joined } from '../bytes.js';

const P1 = 0x9e3779b185ebca87n;
const P2 = 0xc2b2ae3d27d4eb4fn;
const P3 = 0x165667b19e3779f9n;
const P4 = 0x85ebca77c2b2ae63n;
const P5 = 0x27d4eb2f165667c5n;
const STRIPE_BYTES = 32;

const wrap = (value: bigint): bigint => BigInt.asUintN(64, value);
const rotate = (value: bigint, bits: bigint): bigint => wrap(value << bits) | (value >> (64n - bits));

/** With a constant shift and no other call, V8 compiles this to 64-bit instructions. */
function round(lane: bigint, input: bigint): bigint {
  const sum = BigInt.asUintN(64, lane + input * 0xc2b2ae3d27d4eb4fn);
  return BigInt.asUintN(64, ((sum << 31n) | (sum >> 33n)) * 0x9e3779b185ebca87n);
}

export class Xxh64 {
  private readonly lanes = BigUint64Array.of(P1 + P2, P2, 0n, -P1);
  private tail: Uint8Array = new Uint8Array(0);
  private length = 0;

  update(chunk: Uint8Array): void {
    const { lanes } = this;
    const bytes = joined([this.tail, chunk]);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const end = bytes.length - (bytes.length % STRIPE_BYTES);
    for (let at = 0; at < end; at += 8) lanes[(at >> 3) & 3] = round(lanes[(at >> 3) & 3]!, view.getBigUint64(at, true));
    this.tail = Uint8Array.from(bytes.subarray(end));
    this.length += chunk.length;
  }

  digest(): bigint {
    const { lanes, tail, length } = this;
    let hash = P5;
    if (length >= STRIPE_BYTES) {
      hash = wrap([1n, 7n, 12n, 18n].reduce((sum, bits, index) => sum + rotate(lanes[index]!, bits), 0n));
      for (const lane of lanes) hash = wrap((hash ^ round(0n, lane)) * P1 + P4);
    }
    hash = wrap(hash + BigInt(length));
    const view = new DataView(tail.buffer);
    let at = 0;
    for (; at + 8 <= tail.length; at += 8) hash = wrap(rotate(hash ^ round(0n, view.getBigUint64(at, true)), 27n) * P1 + P4);
    for (; at + 4 <= tail.length; at += 4)
      hash = wrap(rotate(hash ^ wrap(BigInt(view.getUint32(at, true)) * P1), 23n) * P2 + P3);
    for (; at < tail.length; at += 1) hash = wrap(rotate(hash ^ wrap(BigInt(tail[at]!) * P5), 11n) * P1);
    hash = wrap((hash ^ (hash >> 33n)) * P2);
    hash = wrap((hash ^ (hash >> 29n)) * P3);
    return hash ^ (hash >> 32n);
  }
}
