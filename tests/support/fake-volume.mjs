// A file system in memory that loses what was not flushed. fake-machine.mjs mounts it.
//
// Flushing a file makes its content durable, but not its name: that takes a flush of the directory (Linux, fsync(2)). Changes of names reach
// the disk in order, as in a journaling file system. An inode number is reused once its file is deleted and closed.
//
// Options add the behaviour of Windows (Microsoft, "Naming Files, Paths, and Namespaces" and "DeleteFile") and macOS.

export const systemError = (code, path = '') => Object.assign(new Error(`${code}: ${path}`), { code });

const BLOCK_BYTES = 4096;
const inBlocks = (bytes) => Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;

class Inode {
  nlink = 0;
  openCount = 0;
  size = 0;
  mtimeMs = Date.now();
  /** The descriptor that holds its system lock. */
  lockedBy;
  /** Another program has it open until this `performance.now()`, and shares no access. */
  heldUntil = 0;
  /** Removes its name, while its deletion is pending. */
  completeDeletion;
  /** Functions that undo the writes since the last flush. */
  unflushed = [];
  #buffer = Buffer.alloc(0);

  constructor(ino, isDirectory) {
    this.ino = ino;
    this.children = isDirectory ? new Map() : undefined;
  }

  get bytes() {
    return this.#buffer.subarray(0, this.size);
  }

  write(bytes, position) {
    const [size, end] = [this.size, position + bytes.length];
    const replaced = Buffer.from(this.bytes.subarray(position, end));
    if (end > this.#buffer.length) this.#buffer = Buffer.concat([this.bytes], Math.max(end, 2 * size));
    if (position > size) this.#buffer.fill(0, size, position);
    this.#buffer.set(bytes, position);
    this.size = Math.max(size, end);
    this.mtimeMs = Date.now();
    this.unflushed.push(() => {
      this.#buffer.set(replaced, position);
      this.size = size;
    });
  }

  stat() {
    const { ino, nlink, size, mtimeMs, children } = this;
    return { dev: 1, ino, nlink, size, mtimeMs, ctimeMs: mtimeMs, isDirectory: () => children !== undefined };
  }
}

export class Volume {
  /** The limits of `usedBytes` and `usedInodes`. */
  quotaBytes = Number.POSITIVE_INFINITY;
  quotaInodes = Number.POSITIVE_INFINITY;
  #root = new Inode(0, true);
  #inodes = [];
  /** Functions that undo the changes of names since the last flush of a directory. */
  #unflushed = [];

  /**
   * `ignoresCase` preserves the case of a name, and ignores it in lookups. With `delaysDeletions`, a deleted file keeps its name until it is
   * closed. `scanMs(path)` is the time for which a virus scanner holds a file that was written.
   */
  constructor({ ignoresCase = false, reservesNames = false, delaysDeletions = false, scanMs = () => 0 } = {}) {
    Object.assign(this, { ignoresCase, reservesNames, delaysDeletions, scanMs });
  }

  /** A deleted file takes space until it is closed. */
  get #used() {
    return this.#inodes.filter(({ nlink, openCount }) => nlink + openCount > 0);
  }

  get usedInodes() {
    return this.#used.length;
  }

  /** Files take whole blocks, and a directory takes one. */
  get usedBytes() {
    return this.#used.reduce((sum, { children, size }) => sum + (children ? BLOCK_BYTES : inBlocks(size)), 0);
  }

  get #freeBytes() {
    if (!Number.isFinite(this.quotaBytes)) return this.quotaBytes;
    return Math.max(Math.floor((this.quotaBytes - this.usedBytes) / BLOCK_BYTES), 0) * BLOCK_BYTES;
  }

  /** How many bytes of a write fit. It fails only if none does (POSIX, write()). */
  fitting(inode, position, length) {
    const room = inBlocks(inode.size) + this.#freeBytes - position;
    if (room <= 0 && length > 0) throw systemError('ENOSPC');
    return Math.min(length, room);
  }

  find(path) {
    let inode = this.#root;
    for (const name of path.split('/')) if (name !== '') inode = inode?.children?.get(this.#storedName(inode.children, name));
    return inode;
  }

  #storedName(children, name) {
    if (this.reservesNames && /^(con|prn|aux|nul|com\d|lpt\d)(\.|$)|[<>:"|?*]|[. ]$/i.test(name))
      throw systemError('EINVAL', name);
    if (!this.ignoresCase || children.has(name)) return name;
    return [...children.keys()].find((other) => other.toLowerCase() === name.toLowerCase()) ?? name;
  }

  /** Fails with `code` while a file is held, and with EPERM while its deletion is pending. */
  checkUnlocked(path, code) {
    const inode = this.find(path);
    if (inode?.completeDeletion) throw systemError('EPERM', path);
    if (inode?.heldUntil > performance.now()) throw systemError(code, path);
  }

  /** Deletes a file as a process does. */
  unlink(path) {
    this.checkUnlocked(path, 'EBUSY');
    const inode = this.get(path);
    if (!this.delaysDeletions || inode.openCount === 0) return this.remove(path);
    const { children } = this.get(path.slice(0, path.lastIndexOf('/')));
    const name = this.#storedName(children, path.slice(path.lastIndexOf('/') + 1));
    inode.completeDeletion = () => {
      inode.completeDeletion = undefined;
      if (children.get(name) === inode) this.#unflushed.push(this.#setIn(children, name, undefined));
    };
  }

  get(path) {
    const inode = this.find(path);
    if (inode === undefined) throw systemError('ENOENT', path);
    return inode;
  }

  create(path, isDirectory = false) {
    const isFull = this.usedInodes >= this.quotaInodes || (isDirectory && this.#freeBytes === 0);
    if (isFull && !this.find(path)) throw systemError('ENOSPC', path);
    const free = this.#inodes.findIndex(({ nlink, openCount }) => nlink + openCount === 0);
    const at = free < 0 ? this.#inodes.length : free;
    this.#inodes[at] = new Inode(at + 1, isDirectory);
    this.link(path, this.#inodes[at]);
    return this.#inodes[at];
  }

  link(path, inode) {
    if (this.find(path)) throw systemError('EEXIST', path);
    this.#unflushed.push(this.#set(path, inode));
  }

  mkdir(path) {
    if (this.find(path)) return;
    this.mkdir(path.slice(0, path.lastIndexOf('/')));
    this.create(path, true);
  }

  rename(from, to) {
    const undos = [this.#set(to, this.get(from)), this.#set(from, undefined)];
    this.#unflushed.push(() => undos.map((undo) => undo()));
  }

  /** Deletes a file, or a directory with its contents. */
  remove(path) {
    for (const name of [...(this.get(path).children?.keys() ?? [])]) this.remove(`${path}/${name}`);
    this.#unflushed.push(this.#set(path, undefined));
  }

  flush(inode) {
    if (inode.children) this.#unflushed = [];
    else inode.unflushed = [];
  }

  /** Everything at and below a path, by path: the bytes of a file, or undefined for a directory. */
  copy(path) {
    return new Map([...this.#walk(path)].map(([one, inode]) => [one, inode.children ? undefined : Buffer.from(inode.bytes)]));
  }

  /** Writes a copy back, durably. Existing files are overwritten in place, as by `cp`. */
  restore(copy) {
    for (const [path, bytes] of copy) {
      const inode = this.find(path) ?? this.create(path, bytes === undefined);
      inode.size = 0;
      if (bytes) inode.write(bytes, 0);
      this.flush(inode);
    }
    this.flush(this.#root);
  }

  /** Loses a random number of the latest changes that were not flushed. */
  losePower({ below }) {
    const lose = (undos) => {
      for (const undo of undos.splice(below(undos.length + 1)).reverse()) undo();
      undos.length = 0;
    };
    lose(this.#unflushed);
    this.#inodes = [...this.#walk('')].slice(1).map(([, inode], at) => Object.assign(inode, { ino: at + 1 }));
    for (const { unflushed } of this.#inodes) lose(unflushed);
  }

  *#walk(path) {
    const inode = this.find(path);
    if (inode) yield [path, inode];
    for (const name of inode?.children?.keys() ?? []) yield* this.#walk(`${path}/${name}`);
  }

  /** Returns a function that undoes it. */
  #set(path, inode) {
    const slash = path.lastIndexOf('/');
    const [{ children }, name] = [this.get(path.slice(0, slash)), path.slice(slash + 1)];
    if (children === undefined) throw systemError('ENOTDIR', path);
    return this.#setIn(children, this.#storedName(children, name), inode);
  }

  #setIn(children, name, inode) {
    const swap = (from, to) => {
      if (from) from.nlink -= 1;
      if (to === undefined) return children.delete(name);
      to.nlink += 1;
      children.set(name, to);
    };
    const former = children.get(name);
    swap(former, inode);
    return () => swap(inode, former);
  }
}
