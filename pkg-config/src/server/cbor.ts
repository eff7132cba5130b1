// CBOR (RFC 8949), as far as AWS's protocol of that name needs it: plain values, bytes and moments.
import { joined } from '../base/bytes.js';

/** Lists and maps in each other, at most. */
const DEPTH_MAX = 64;
/** The tag of a moment in seconds since 1970. */
const EPOCH = 1;
const BREAK = 0xff;

const utf8 = new TextEncoder();
const text = new TextDecoder('utf-8', { fatal: true });

class Writer {
  private readonly parts: number[] = [];

  bytes(): Uint8Array<ArrayBuffer> {
    return Uint8Array.from(this.parts);
  }

  private head(major: number, argument: number): void {
    const first = major << 5;
    if (argument < 24) this.parts.push(first | argument);
    else if (argument < 2 ** 8) this.parts.push(first | 24, argument);
    else if (argument < 2 ** 16) this.parts.push(first | 25, argument >> 8, argument & 255);
    else if (argument < 2 ** 32) this.view(first | 26, 4, (view) => view.setUint32(0, argument));
    else this.view(first | 27, 8, (view) => view.setBigUint64(0, BigInt(argument)));
  }

  private view(first: number, length: number, fill: (view: DataView) => void): void {
    const view = new DataView(new ArrayBuffer(length));
    fill(view);
    this.parts.push(first, ...new Uint8Array(view.buffer));
  }

  write(value: unknown): void {
    if (value === null || value === undefined) this.parts.push(0xf6);
    else if (typeof value === 'boolean') this.parts.push(value ? 0xf5 : 0xf4);
    else if (typeof value === 'number') this.number(value);
    else if (typeof value === 'string') {
      const bytes = utf8.encode(value);
      this.head(3, bytes.length);
      for (const byte of bytes) this.parts.push(byte);
    } else if (value instanceof Date) {
      this.head(6, EPOCH);
      this.number(value.getTime() / 1000);
    } else if (Array.isArray(value)) {
      this.head(4, value.length);
      for (const element of value) this.write(element);
    } else {
      const members = Object.entries(value).filter(([, member]) => member !== undefined);
      this.head(5, members.length);
      for (const [name, member] of members) {
        this.write(name);
        this.write(member);
      }
    }
  }

  private number(value: number): void {
    if (Number.isSafeInteger(value)) this.head(value < 0 ? 1 : 0, value < 0 ? -1 - value : value);
    else this.view(0xfb, 8, (view) => view.setFloat64(0, value));
  }
}

/** Writes a value. Members of objects that are undefined are left out. */
export function writeCbor(value: unknown): Uint8Array<ArrayBuffer> {
  const writer = new Writer();
  writer.write(value);
  return writer.bytes();
}

class Reader {
  private at = 0;
  private readonly view: DataView;

  constructor(private readonly bytes: Uint8Array) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  private take(length: number): number {
    const from = this.at;
    if (!(length <= this.bytes.length - from)) throw new SyntaxError('The CBOR ends too early');
    this.at += length;
    return from;
  }

  /** The number that a head carries; undefined if the end is told by a break. */
  private argument(info: number): number | undefined {
    if (info < 24) return info;
    if (info === 24) return this.view.getUint8(this.take(1));
    if (info === 25) return this.view.getUint16(this.take(2));
    if (info === 26) return this.view.getUint32(this.take(4));
    if (info === 27) return Number(this.view.getBigUint64(this.take(8)));
    if (info === 31) return undefined;
    throw new SyntaxError('The CBOR has a head of an unknown kind');
  }

  private isBreak(): boolean {
    if (this.bytes[this.at] !== BREAK) return false;
    this.at += 1;
    return true;
  }

  /** Calls `read` for each of `count` elements, or up to a break. */
  private each(count: number | undefined, read: () => void): void {
    for (let left = count ?? Number.POSITIVE_INFINITY; left > 0; left--) {
      if (count === undefined && this.isBreak()) return;
      read();
    }
  }

  private string(length: number | undefined, major: number): Uint8Array {
    if (length !== undefined) {
      const from = this.take(length);
      return this.bytes.subarray(from, from + length);
    }
    const pieces: Uint8Array[] = [];
    this.each(undefined, () => {
      const first = this.view.getUint8(this.take(1));
      const own = this.argument(first & 31);
      if (first >> 5 !== major || own === undefined)
        throw new SyntaxError('The CBOR has a text or bytes with pieces of another kind');
      pieces.push(this.string(own, major));
    });
    return joined(pieces);
  }

  value(depth = 0): unknown {
    if (depth > DEPTH_MAX) throw new SyntaxError('The CBOR is nested too deeply');
    const first = this.view.getUint8(this.take(1));
    const [major, info] = [first >> 5, first & 31];
    if (major === 7) return this.simple(info);
    const argument = this.argument(info);
    switch (major) {
      case 2:
        return this.string(argument, major).slice();
      case 3:
        return text.decode(this.string(argument, major));
      case 4: {
        const list: unknown[] = [];
        this.each(argument, () => list.push(this.value(depth + 1)));
        return list;
      }
      case 5: {
        const members: [string, unknown][] = [];
        this.each(argument, () => members.push([String(this.value(depth + 1)), this.value(depth + 1)]));
        return Object.fromEntries(members);
      }
    }
    if (argument === undefined) throw new SyntaxError('The CBOR has a number without an end');
    if (major === 0) return argument;
    if (major === 1) return -1 - argument;
    const tagged = this.value(depth + 1);
    return argument === EPOCH ? new Date(Number(tagged) * 1000) : tagged;
  }

  private simple(info: number): unknown {
    if (info === 20 || info === 21) return info === 21;
    if (info === 22 || info === 23) return info === 22 ? null : undefined;
    if (info === 25) return half(this.view.getUint16(this.take(2)));
    if (info === 26) return this.view.getFloat32(this.take(4));
    if (info === 27) return this.view.getFloat64(this.take(8));
    throw new SyntaxError('The CBOR has a value of an unknown kind');
  }

  end(): void {
    if (this.at !== this.bytes.length) throw new SyntaxError('The CBOR has more bytes after its value');
  }
}

/** A number of sixteen bits. */
function half(bits: number): number {
  const [exponent, fraction] = [(bits >> 10) & 31, bits & 1023];
  const size = exponent === 0 ? fraction / 2 ** 24 : (1 + fraction / 1024) * 2 ** (exponent - 15);
  const value = exponent < 31 ? size : fraction === 0 ? Number.POSITIVE_INFINITY : Number.NaN;
  return bits >> 15 ? -value : value;
}

/** Reads a value. @throws SyntaxError for bytes that are none */
export function readCbor(bytes: Uint8Array): unknown {
  const reader = new Reader(bytes);
  const value = reader.value();
  reader.end();
  return value;
}
