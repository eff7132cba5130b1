// Memory that stands in for the module's: the registers, then the area for requests, then that for answers. Whoever writes requests and
// reads answers sees no difference, wherever the database is.
import { Tag } from '../codec/layout.js';
import { MemoryWindow } from '../codec/memory.js';
import { FlatWriter } from '../codec/writer.js';
import { Register } from '../engine/engine.js';

const REGISTER_WORDS = 8;
/** Where the area for requests begins. */
const REQUEST = 64;
const FIRST_BYTES = 64 * 1024;

/** Registers and two areas, which grow. */
export class Areas {
  buffer = new ArrayBuffer(FIRST_BYTES);
  #requestBytes = FIRST_BYTES / 2;
  #recordedOffset = 0;

  /** Each owner counts stream records on its own. Subscriptions read when the count changes, so it must change with the owner. */
  noteMove(): void {
    this.#recordedOffset = (this.#recordedOffset + 2 ** 24) >>> 0;
  }

  setTicket(ticket: number): void {
    new Uint32Array(this.buffer, 0, REGISTER_WORDS)[Register.Ticket] = ticket;
  }

  /** Makes room for a request of so many bytes, and returns where it begins. */
  request(bytes: number): number {
    if (bytes > this.#requestBytes) {
      const room = 2 ** Math.ceil(Math.log2(bytes));
      this.#replace(room, this.buffer.byteLength - REQUEST - this.#requestBytes);
    }
    return REQUEST;
  }

  /** The first bytes of the area for requests. */
  written(bytes: number): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.buffer, REQUEST, bytes);
  }

  /** Puts an answer there, and fills in the registers. */
  load(registers: ArrayLike<number>, answer: Uint8Array): void {
    if (answer.length > this.buffer.byteLength - REQUEST - this.#requestBytes) {
      this.#replace(this.#requestBytes, 2 ** Math.ceil(Math.log2(answer.length)));
    }
    const address = REQUEST + this.#requestBytes;
    new Uint8Array(this.buffer).set(answer, address);
    const words = new Uint32Array(this.buffer, 0, REGISTER_WORDS);
    words.set(registers);
    words[Register.Recorded]! += this.#recordedOffset;
    words[1] = address;
    words[2] = answer.length;
  }

  /** Fills in the registers, and leaves the answer as it is. */
  note(registers: ArrayLike<number>): void {
    const words = new Uint32Array(this.buffer, 0, REGISTER_WORDS);
    const [, address = 0, length = 0] = words;
    words.set(registers);
    words[Register.Recorded]! += this.#recordedOffset;
    words[1] = address;
    words[2] = length;
  }

  #replace(requestBytes: number, answerBytes: number): void {
    const old = this.buffer;
    const buffer = new ArrayBuffer(REQUEST + requestBytes + answerBytes);
    new Uint8Array(buffer).set(new Uint8Array(old, 0, REQUEST + this.#requestBytes));
    this.buffer = buffer;
    this.#requestBytes = requestBytes;
    // Windows learn in this way that they look at memory that is gone.
    structuredClone(old, { transfer: [old] });
  }
}

/** An error as the engine writes it. */
export function errorTree(name: string, status: number, message: string): Uint8Array {
  const buffer = new ArrayBuffer(1024 + 4 * message.length);
  const writer = new FlatWriter(new MemoryWindow({ buffer }), {
    base: 0,
    limit: buffer.byteLength,
    requestBuffer: () => undefined,
  });
  writer.begin();
  const tree = writer.open(Tag.M);
  writer.name('name');
  writer.string(name);
  writer.name('message');
  writer.string(message);
  writer.name('status');
  writer.number(status);
  writer.close(tree, 3);
  return new Uint8Array(buffer, 0, writer.length);
}
