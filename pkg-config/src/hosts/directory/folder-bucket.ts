// A bucket backed by a folder. Each object is a file, and its key is the relative path.
import { nodeModule } from '../../base/node-modules.js';
import type { Bucket } from '../../database/storage/bucket.js';
import { TransferFailure } from '../../database/transfers/failure.js';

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
    // Descends only into folders that can contain the prefix.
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

  /** @throws TransferFailure for a key that escapes the folder or is not a valid path */
  private path(key: string): string {
    const parts = key.split('/');
    const isFile = parts.every((part) => part !== '' && part !== '.' && part !== '..' && !/[\\\0]/.test(part));
    if (!isFile) throw new TransferFailure('S3AccessDenied', `The key '${key}' is not a valid path inside the bucket's folder`);
    return this.paths.join(this.folder, ...parts);
  }
}
