// Holds bytes for a second pass: in memory while they are few, then in a temporary file.
import { randomUUID } from 'node:crypto';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const MEMORY_BYTES_MAX = 32 * 2 ** 20;

export class Spool {
  private readonly inMemory: Uint8Array[] = [];
  private memoryBytes = 0;
  private file: FileHandle | undefined;
  /** The lengths of the chunks in the file. */
  private readonly lengths: number[] = [];

  async append(chunk: Uint8Array): Promise<void> {
    if (this.memoryBytes < MEMORY_BYTES_MAX) {
      this.inMemory.push(chunk);
      this.memoryBytes += chunk.length;
      return;
    }
    await this.appendToFile(chunk).catch((cause: Error) => {
      const variable = process.platform === 'win32' ? 'TEMP' : 'TMPDIR';
      const reason = `cannot write a temporary file in ${tmpdir()} (${cause.message})`;
      throw new Error(`${reason}. Set ${variable} to a writable directory with room for the data`, { cause });
    });
  }

  private async appendToFile(chunk: Uint8Array): Promise<void> {
    if (this.file === undefined) {
      const path = join(tmpdir(), `snowglobe-${randomUUID()}`);
      this.file = await open(path, 'ax+', 0o600);
      // The data disappears with the handle, even if the process is killed.
      await unlink(path);
    }
    await this.file.appendFile(chunk);
    this.lengths.push(chunk.length);
  }

  /** Yields the chunks as they were appended. */
  async *read(): AsyncGenerator<Uint8Array> {
    yield* this.inMemory;
    let position = 0;
    for (const length of this.lengths) {
      const { buffer, bytesRead } = await this.file!.read(new Uint8Array(length), 0, length, position);
      if (bytesRead !== length) throw new Error('A temporary file was truncated');
      yield buffer;
      position += length;
    }
  }

  async close(): Promise<void> {
    await this.file?.close();
  }
}
