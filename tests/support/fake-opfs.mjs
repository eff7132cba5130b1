// The origin private file system of the fake browser, with the one directory that the package uses. It follows WHATWG, "File System".

const failure = (name) => new DOMException(name, name);

/** The files of one site, by name. Each has its `bytes`, and the `owner` that has its access handle. */
export class Files extends Map {
  get usedBytes() {
    return [...this.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** As in Chromium, open handles keep working on the removed files. */
  clearSiteData() {
    this.clear();
  }

  losePower() {
    for (const file of this.values()) for (const undo of file.unflushed.splice(0).reverse()) undo();
  }
}

class File {
  bytes = new Uint8Array(0);
  size = 0;
  owner;
  /** The functions that undo the writes since the last flush. */
  unflushed = [];

  values() {
    return [this.bytes.subarray(0, this.size)];
  }

  checkUnlocked() {
    if (this.owner?.isGone === false) throw failure('NoModificationAllowedError');
  }
}

/** Named so, because the bindings may check the class. */
export class FileSystemSyncAccessHandle {
  #file;
  #tab;

  constructor(file, tab) {
    file.checkUnlocked();
    Object.assign(file, { owner: tab, handle: this });
    [this.#file, this.#tab] = [file, tab];
  }

  /** A tab may be killed in the middle of a commit. Its code then runs on, without any effect. */
  #use(isWrite) {
    const { browser } = this.#tab;
    if (isWrite) browser.onTransaction(this.#tab);
    if (this.#file.handle !== this || this.#tab.isGone) throw failure('InvalidStateError');
    if (browser.isStorageDown()) throw failure('UnknownError');
    return this.#file;
  }

  #resize(size) {
    const [file, { browser }] = [this.#file, this.#tab];
    const growth = size - file.size;
    if (growth > 0 && (browser.isFull() || browser.files.usedBytes + growth > browser.quotaBytes))
      throw failure('QuotaExceededError');
    if (size > file.bytes.length) file.bytes = Buffer.concat([file.bytes], 2 * size);
    file.bytes.fill(0, Math.min(size, file.size), Math.max(size, file.size));
    file.size = size;
  }

  getSize() {
    return this.#use().size;
  }

  read(target, { at }) {
    const bytes = this.#use()
      .values()[0]
      .subarray(at, at + target.length);
    target.set(bytes);
    return bytes.length;
  }

  write(bytes, { at }) {
    const file = this.#use(true);
    this.#resize(Math.max(file.size, at + bytes.length));
    const former = new Uint8Array(file.bytes.subarray(at, at + bytes.length));
    file.unflushed.push(() => file.bytes.set(former, at));
    file.bytes.set(bytes, at);
    return bytes.length;
  }

  truncate(size) {
    this.#use(true);
    this.#resize(size);
  }

  flush() {
    this.#use(true).unflushed = [];
  }

  close() {
    if (this.#file.handle === this) Object.assign(this.#file, { owner: undefined, handle: undefined });
  }
}

/** The `navigator.storage` of a tab. */
export function storageManager(tab) {
  const { browser } = tab;
  const turn = (owner) => new Promise((resolve) => browser.later({}, owner, resolve));
  // The browser completes a call even if the tab is frozen meanwhile.
  const call = (work) =>
    turn(undefined)
      .then(() => tab.isGone || work())
      .finally(() => turn(tab));
  const find = (name) => {
    if (!browser.files.has(name)) throw failure('NotFoundError');
    return browser.files.get(name);
  };
  const directory = {
    getDirectoryHandle: async () => directory,
    getFileHandle: (name, { create }) =>
      call(() => {
        if (create && !browser.files.has(name)) browser.files.set(name, new File());
        find(name);
        return {
          getFile: () => call(() => ({ size: find(name).size })),
          createSyncAccessHandle: () => call(() => new FileSystemSyncAccessHandle(find(name), tab)),
        };
      }),
    removeEntry: (name) =>
      call(() => {
        find(name).checkUnlocked();
        browser.files.delete(name);
      }),
  };
  return { getDirectory: async () => directory };
}
