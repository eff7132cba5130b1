import type { FileHandle } from 'node:fs/promises';

type SyncFiles = typeof import('node:fs');

/**
 * A file that is open for durable appends, one at a time. The flush runs in the thread pool. Blocking would save the hand-off, but a
 * slow disk would then stall the event loop, and requests could not join the next commit batch meanwhile.
 */
export class AppendFile {
  #appending: Promise<void> | undefined;

  /** @param writesThrough whether `file` was opened with `O_SYNC` */
  constructor(
    private readonly files: SyncFiles,
    private readonly file: FileHandle,
    private readonly writesThrough: boolean,
  ) {}

  /** Resolves when the bytes are on disk. */
  append(bytes: Uint8Array): Promise<void> {
    this.#appending = this.writesThrough ? this.#write(bytes) : writeTo(this.file, bytes).then(() => this.file.datasync());
    return this.#appending;
  }

  async close(): Promise<void> {
    // The handle does not know of writes to its descriptor, which the system may reuse once it is closed.
    await this.#appending?.catch(() => {});
    await this.file.close();
  }

  /** Uses the callback API, which takes measurably less time per commit than `FileHandle.write`. */
  #write(bytes: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      const writeFrom = (at: number): void =>
        this.files.write(this.file.fd, bytes, at, bytes.length - at, null, (error, count) => {
          if (error) reject(error);
          else if (at + count < bytes.length) writeFrom(at + count);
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
