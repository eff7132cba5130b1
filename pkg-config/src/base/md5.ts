// MD5 (RFC 1321), for `Content-MD5`. WebCrypto lacks it, and the one of @noble/hashes would exceed the index's size budget.

const SHIFTS = [7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21];

export function md5(bytes: Uint8Array): Uint8Array {
  const sines = new Int32Array(64).map((_, step) => Math.abs(Math.sin(step + 1)) * 2 ** 32);
  const state = Int32Array.of(0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476);
  const rest = bytes.length % 64;
  // Only the last, padded blocks are copied.
  const tail = new Uint8Array(rest < 56 ? 64 : 128);
  tail.set([...bytes.subarray(bytes.length - rest), 0x80]);
  const padded = new DataView(tail.buffer);
  padded.setBigUint64(tail.length - 8, BigInt(bytes.length * 8), true);
  for (const view of [new DataView(bytes.buffer, bytes.byteOffset, bytes.length - rest), padded]) {
    for (let at = 0; at < view.byteLength; at += 64) addBlock(state, sines, view, at);
  }
  return new Uint8Array(16).map((_, at) => state[at >> 2]! >> (at * 8));
}

function addBlock(state: Int32Array, sines: Int32Array, view: DataView, at: number): void {
  let a = state[0]!;
  let b = state[1]!;
  let c = state[2]!;
  let d = state[3]!;
  for (let i = 0; i < 64; i += 1) {
    const mixed = i < 16 ? (b & c) | (~b & d) : i < 32 ? (d & b) | (~d & c) : i < 48 ? b ^ c ^ d : c ^ (b | ~d);
    const word = i < 16 ? i : i < 32 ? 5 * i + 1 : i < 48 ? 3 * i + 5 : 7 * i;
    const sum = (a + mixed + sines[i]! + view.getInt32(at + 4 * (word & 15), true)) | 0;
    const shift = SHIFTS[4 * (i >> 4) + (i & 3)]!;
    a = d;
    d = c;
    c = b;
    b = (b + ((sum << shift) | (sum >>> (32 - shift)))) | 0;
  }
  state[0]! += a;
  state[1]! += b;
  state[2]! += c;
  state[3]! += d;
}
