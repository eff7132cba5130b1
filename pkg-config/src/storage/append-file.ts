import type { FileHandle } from 'node:fs/promises';
import { isFull } from '../base/storage-error.js';

type SyncFiles = typeof import('node:fs');

/** A file is preallocated once it has had so many appends: occasional writes gain nothing. */
const PLAIN_APPENDS = 32;
/** It is extended by zeros for about as many appends again, within these bounds. */
const PADDING_BYTES_MIN = 32 * 1024;
const PADDING_BYTES_MAX = 256 * 1024;

/** How a file is appended to. */
export interface AppendOptions {
  /** Whether it was opened with `O_DSYNC`. */
  readonly writesThrough: boolean;
  /** Whether it may end in zeros until it is closed, and after a crash. */
  readonly preallocates: boolean;
}

/**
 * A file that is open for durable appends, one at a time. The flush runs in the thread pool. Blocking would save the hand-off, but a
 * slow disk would then stall the event loop, and requests could not join the next commit batch meanwhile.
 *
 * A write that extends a file must also flush the file system's journal. So a busy file is extended by zeros, which appends overwrite.
 */
export class AppendFile {
  #appending: Promise<void> | undefined;
  #appends = 0;
  #length: number;
  #allocated: number;

  constructor(
    private readonly files: SyncFiles,
    private readonly file: FileHandle,
    private readonly path: string,
    private readonly options: AppendOptions,
  ) {
    this.#length = files.fstatSync(file.fd).size;
    this.#allocated = this.#length;
  }

  /** Resolves when the bytes are on disk. */
  append(bytes: Uint8Array): Promise<void> {
    const written = this.#write(this.#padded(bytes), bytes.length);
    this.#appending = this.options.writesThrough ? written : written.then(() => this.file.datasync());
    return this.#appending;
  }

  /** Whether its path still names this file, at its full length. Otherwise further appends would be lost. */
  isIntact(): boolean {
    const { ino, size } = this.files.fstatSync(this.file.fd);
    return size >= this.#length && this.files.statSync(this.path, { throwIfNoEntry: false })?.ino === ino;
  }

  /** Returns false if the zeros at its end could not be removed. Nothing may be appended to it then. */
  async close(mayWrite: boolean): Promise<boolean> {
    // The handle does not know of writes to its descriptor, which the system may reuse once it is closed.
    await this.#appending?.catch(() => {});
    try {
      if (this.#allocated <= this.#length) return true;
      if (mayWrite) await this.file.truncate(this.#length);
      return mayWrite;
    } catch {
      return false;
    } finally {
      await this.file.close();
    }
  }

  #padded(bytes: Uint8Array): Uint8Array {
    this.#appends += 1;
    const isBusy = this.options.preallocates && this.#appends > PLAIN_APPENDS && bytes.length < PADDING_BYTES_MAX / 4;
    if (!isBusy || this.#length + bytes.length <= this.#allocated) return bytes;
    const padded = new Uint8Array(Math.min(Math.max(PLAIN_APPENDS * bytes.length, PADDING_BYTES_MIN), PADDING_BYTES_MAX));
    padded.set(bytes);
    this.#allocated = this.#length + padded.length;
    return padded;
  }

  /** Lets {@link close} remove what a failed write has left. */
  #discardFrom(position: number, length: number): void {
    this.#length = position;
    this.#allocated = Math.max(this.#allocated, position + length);
  }

  /** Uses the callback API, which takes measurably less time per commit than `FileHandle.write`. */
  #write(bytes: Uint8Array, appended: number): Promise<void> {
    const position = this.#length;
    return new Promise((resolve, reject) => {
      const writeFrom = (at: number): void =>
        this.files.write(this.file.fd, bytes, at, bytes.length - at, position + at, (error, count) => {
          if (error && isFull(error)) this.#discardFrom(position, bytes.length);
          if (error) return reject(error);
          this.#length = position + Math.min(at + count, appended);
          if (at + count < appended) writeFrom(at + count);
          else resolve();
        });
      writeFrom(0);
    });
  }
}

/** Writes all bytes at the file's position. */
export async function writeTo(file: FileHandle, bytes: Uint8Array): Promise<void> {
  let at = 0;
  // At least once, so that an invalid value is rejected.
  do at += (await file.write(bytes, at)).bytesWritten;
  while (at < bytes.length);
}
