// An archive in a directory. Its paths are the object names of R2 and S3, so it can be copied to and from a bucket. It needs no lock.

import { nodeModule } from '../../base/node-modules.js';
import type { StorageAdapter, StorageOperation } from '../../database/storage/adapter.js';
import { applyEach, keysOf, objectName } from '../object-stores/object-store.js';

/** No object name starts with a dot. */
const STAGING = '.staging';
/** A staged file of this age belongs to a process that was killed. */
const ABANDONED_MS = 3_600_000;
const NO_HARD_LINKS = ['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EISDIR'];

const files = () => nodeModule('node:fs/promises');
const parentOf = (name: string): string => name.slice(0, Math.max(name.lastIndexOf('/'), 0));

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}

export class ArchiveFolder implements StorageAdapter {
  readonly supportsGetRange = true;
  #hasCleaned = false;

  constructor(private readonly directory: string) {}

  async get(key: string): Promise<Uint8Array | undefined> {
    return (await files()).readFile(this.#path(objectName(key))).catch(ignoreMissing);
  }

  async getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    const file = await (await files()).open(this.#path(objectName(key))).catch(ignoreMissing);
    if (file === undefined) return undefined;
    try {
      const bytes = new Uint8Array(Math.max(Math.min(length, (await file.stat()).size - offset), 0));
      let filled = 0;
      for (let count = -1; count !== 0 && filled < bytes.length; filled += count) {
        count = (await file.read(bytes, filled, bytes.length - filled, offset + filled)).bytesRead;
      }
      return bytes.subarray(0, filled);
    } finally {
      await file.close();
    }
  }

  async put(key: string, value: Uint8Array): Promise<void> {
    await this.#store(objectName(key), value, (await files()).rename);
  }

  async create(key: string, value: Uint8Array): Promise<boolean> {
    const { link, rename, stat } = await files();
    return this.#store(objectName(key), value, async (staged, path) => {
      try {
        await link(staged, path);
      } catch (error) {
        if ((await stat(path).catch(ignoreMissing)) !== undefined) return false;
        if (!NO_HARD_LINKS.includes((error as NodeJS.ErrnoException).code!)) throw error;
        // As on exFAT and some network shares. Only a second writer could come between the check and this.
        await rename(staged, path);
      }
      return true;
    });
  }

  async delete(key: string): Promise<void> {
    const { rmdir, unlink } = await files();
    const name = objectName(key);
    await unlink(this.#path(name)).catch(ignoreMissing);
    try {
      for (let folder = parentOf(name); folder !== ''; folder = parentOf(folder)) await rmdir(this.#path(folder));
    } catch {
      // It is not empty.
    }
  }

  async list(prefix: string): Promise<string[]> {
    const { readdir } = await files();
    const start = objectName(prefix);
    const names: string[] = [];
    const walk = async (folder: string): Promise<void> => {
      for (const entry of (await readdir(this.#path(folder), { withFileTypes: true }).catch(ignoreMissing)) ?? []) {
        const name = folder + entry.name;
        if (!name.startsWith(start) || entry.name.startsWith('.')) continue;
        if (entry.isDirectory()) await walk(`${name}/`);
        else names.push(name);
      }
    };
    await walk(start.slice(0, start.lastIndexOf('/') + 1));
    return keysOf(names);
  }

  batch(operations: readonly StorageOperation[]): Promise<void> {
    return applyEach(this, operations);
  }

  #path(name: string): string {
    return `${this.directory}/${name}`;
  }

  async #store<Result>(name: string, value: Uint8Array, publish: (staged: string, path: string) => Promise<Result>) {
    const { mkdir, open, rm } = await files();
    await mkdir(this.#path(STAGING), { recursive: true });
    if (!this.#hasCleaned) await this.#clean();
    const staged = this.#path(`${STAGING}/${crypto.randomUUID()}`);
    try {
      const file = await open(staged, 'wx');
      await file
        .writeFile(value)
        .then(() => file.sync())
        .finally(() => file.close());
      const isNewFolder = (await mkdir(this.#path(parentOf(name)), { recursive: true })) !== undefined;
      const result = await publish(staged, this.#path(name));
      let folder = name;
      do {
        folder = parentOf(folder);
        await this.#flush(folder);
      } while (isNewFolder && folder !== '');
      return result;
    } finally {
      await rm(staged, { force: true });
    }
  }

  async #flush(folder: string): Promise<void> {
    try {
      const handle = await (await files()).open(this.#path(folder));
      await handle.sync().finally(() => handle.close());
    } catch (error) {
      // Windows and some network file systems cannot flush a folder.
      if (![...NO_HARD_LINKS, 'EINVAL'].includes((error as NodeJS.ErrnoException).code!)) throw error;
    }
  }

  async #clean(): Promise<void> {
    const { readdir, rm, stat } = await files();
    this.#hasCleaned = true;
    for (const name of await readdir(this.#path(STAGING))) {
      const path = this.#path(`${STAGING}/${name}`);
      const found = await stat(path).catch(ignoreMissing);
      if (found !== undefined && found.mtimeMs < Date.now() - ABANDONED_MS) await rm(path, { force: true });
    }
  }
}
