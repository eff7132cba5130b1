// A bucket in a folder: each object is a file, and each part of its key but the last a folder.
import { nodeModule } from '../base/node-modules.js';
import type { Bucket } from '../storage/bucket.js';
import { TransferFailure } from './failure.js';

type Files = typeof import('node:fs/promises');
type Paths = typeof import('node:path');

export class FolderBucket implements Bucket {
  private constructor(
    private readonly folder: string,
    private readonly files: Files,
    private readonly paths: Paths,
  ) {}

  static async open(folder: string): Promise<FolderBucket> {
    return new FolderBucket(folder, await nodeModule('node:fs/promises'), await nodeModule('node:path'));
  }

  async get(key: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    const file = await this.files.open(this.path(key)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined;
      throw error;
    });
    return file?.createReadStream();
  }

  async put(key: string, value: Uint8Array): Promise<void> {
    const path = this.path(key);
    await this.files.mkdir(this.paths.dirname(path), { recursive: true });
    await this.files.writeFile(path, value);
  }

  async list(prefix: string): Promise<string[]> {
    const keys: string[] = [];
    // Only folders that can have such keys are looked at.
    const walk = async (inside: string): Promise<void> => {
      const entries = await this.files.readdir(this.paths.join(this.folder, inside), { withFileTypes: true });
      for (const entry of entries) {
        const key = inside + entry.name;
        if (entry.isDirectory()) {
          if (`${key}/`.startsWith(prefix) || prefix.startsWith(`${key}/`)) await walk(`${key}/`);
        } else if (key.startsWith(prefix)) keys.push(key);
      }
    };
    await walk('').catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
    });
    return keys.sort();
  }

  /** @throws TransferFailure for a key that would lead out of the folder, or that no file can have */
  private path(key: string): string {
    const parts = key.split('/');
    const isFile = parts.every((part) => part !== '' && part !== '.' && part !== '..' && !/[\\\0]/.test(part));
    if (!isFile) throw new TransferFailure('S3AccessDenied', `A folder cannot have an object with the key '${key}'`);
    return this.paths.join(this.folder, ...parts);
  }
}
