// Machines and processes on a fake volume. A process is the `FolderHost` of pkg-config/src/hosts/directory/folder-host.ts. It enforces these rules:
//
// - `stat` is cached for 30 s (Microsoft, "Use mountOptions settings in Azure Files": actimeo=30). Opening or changing a file refreshes its
//   attributes (Linux, nfs(5), "Close-to-open cache consistency"). A local volume has no such cache.
// - Process ids are reused (POSIX, "Process ID Reuse"), and only Linux has a boot id and /proc (proc(5)).
// - On Windows, a locked file cannot be read or written through any other handle, even by the same process (Microsoft, "LockFileEx").
// - The options of the volume add brief locks, pending deletions and case folding. Where deletions are delayed, an open file cannot be replaced.

import { constants } from 'node:fs';
import { posix } from 'node:path';
import { Readable } from 'node:stream';
import { systemError } from './fake-volume.mjs';

const ATTRIBUTE_CACHE_MS = 30_000;
const { O_CREAT, O_DSYNC, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY } = constants;
const FLAGS = { r: O_RDONLY, 'r+': O_RDWR, w: O_WRONLY | O_CREAT | O_TRUNC, wx: O_WRONLY | O_CREAT | O_EXCL };

const firstFree = (map, from) => (map.has(from) ? firstFree(map, from + 1) : from);

export class Machine {
  processes = new Map();
  boots = 0;
  #attributes = new Map();

  /** `wait()` is the latency of a call. */
  constructor(volume, { name, platform = 'linux', isLocal = false, wait }) {
    Object.assign(this, { volume, name, platform, isLocal, wait });
  }

  /** Starts a process with the lowest free id. With `thread`, the database runs in that worker thread. */
  spawn({ isDeno = false, thread } = {}) {
    const pid = firstFree(this.processes, 1);
    this.processes.set(pid, new Process(this, pid, isDeno, thread));
    return this.processes.get(pid);
  }

  reboot() {
    for (const process of this.processes.values()) process.kill();
    this.#attributes.clear();
    this.boots += 1;
  }

  stat(path) {
    const cached = this.#attributes.get(path);
    if (!this.isLocal && cached?.until > performance.now()) return cached.stat;
    return this.refresh(path, this.volume.get(path));
  }

  refresh(path, inode) {
    this.#attributes.set(path, { stat: inode.stat(), until: performance.now() + ATTRIBUTE_CACHE_MS });
    return inode.stat();
  }

  forget(path) {
    this.#attributes.delete(path);
  }
}

class Process {
  paths = posix;
  isConfined = false;
  isAlive = true;
  descriptors = new Map();
  /** Called with the name and path of each asynchronous call, before it takes effect. It may throw, delay, suspend or kill. */
  onCall = () => {};
  /** The same for each synchronous write or flush. It may throw or kill. */
  onBlockingCall = () => {};
  /** Called with the path of each flush, also that of a write with `O_DSYNC`. It may kill, or throw, which drops the unflushed data. */
  onFlush = () => {};
  #suspension;
  #resume;

  constructor(machine, pid, isDeno, thread) {
    const isLinux = machine.platform === 'linux';
    this.machine = machine;
    this.identity = {
      pid,
      started: Date.now(),
      host: machine.name,
      // Deno may neither read /proc nor probe processes.
      ...(isLinux && !isDeno && { system: `${machine.name}-${machine.boots} pid:[1]` }),
      ...(thread && { thread }),
    };
    this.mayBeRunning = (other) => isDeno || machine.processes.has(other);
    this.isWindows = machine.platform === 'win32';
    this.writesThrough = isLinux && !isDeno;
    this.isLocal = machine.isLocal && isLinux && !isDeno;
    this.deno = isDeno ? { version: { deno: '2.7.0' }, open: async (path) => this.#denoFile(path) } : undefined;
    this.files = this.#files();
    this.syncFiles = this.#syncFiles();
  }

  /** Holds all asynchronous calls, including those in flight, until `resume()`. */
  suspend() {
    this.#suspension ??= new Promise((resolve) => {
      this.#resume = resolve;
    });
  }

  /** Pending while it is suspended. */
  get resumed() {
    return this.#suspension;
  }

  resume() {
    this.#resume?.();
    this.#suspension = undefined;
  }

  kill() {
    if (!this.isAlive) return;
    for (const fd of this.descriptors.keys()) this.#close(fd);
    this.machine.processes.delete(this.identity.pid);
    this.isAlive = false;
    this.resume();
  }

  async #call(name, path, effect) {
    if (this.isAlive) await this.machine.wait();
    if (this.isAlive) await this.onCall(name, path);
    await this.#suspension;
    this.#checkAlive();
    return effect();
  }

  #checkAlive() {
    if (!this.isAlive) throw systemError('EIO', 'the process is gone');
  }

  #open(path, mode) {
    this.#checkAlive();
    const { volume } = this.machine;
    const flags = FLAGS[mode] ?? mode;
    volume.checkUnlocked(path, flags & O_EXCL ? 'EEXIST' : 'EBUSY');
    const inode = flags & O_EXCL || (flags & O_CREAT && !volume.find(path)) ? volume.create(path) : volume.get(path);
    if (flags & O_TRUNC) inode.truncate(0);
    inode.openCount += 1;
    const fd = firstFree(this.descriptors, 3);
    this.descriptors.set(fd, { path, inode, flags, position: 0, stat: this.machine.refresh(path, inode) });
    return fd;
  }

  #descriptor(fd) {
    if (!this.descriptors.has(fd)) throw systemError('EBADF');
    return this.descriptors.get(fd);
  }

  #close(fd) {
    if (!this.isAlive) return;
    const { inode, flags, path } = this.#descriptor(fd);
    if (inode.lockedBy === this.#descriptor(fd)) inode.lockedBy = undefined;
    inode.openCount -= 1;
    if (inode.openCount === 0) inode.completeDeletion?.();
    const scanMs = flags === O_RDONLY ? 0 : this.machine.volume.scanMs(path);
    if (scanMs > 0) inode.heldUntil = performance.now() + scanMs;
    this.descriptors.delete(fd);
  }

  #with(path, mode, use) {
    const fd = this.#open(path, mode);
    try {
      return use(fd);
    } finally {
      this.#close(fd);
    }
  }

  #accessible(fd) {
    const { inode, path } = this.#descriptor(fd);
    if (inode.lockedBy && this.machine.platform === 'win32') throw systemError('EBUSY', path);
    return inode;
  }

  #read(fd, target, offset, length, position) {
    const bytes = this.#accessible(fd).bytes.subarray(position, position + length);
    target.set(bytes, offset);
    return bytes.length;
  }

  #readAll(fd, encoding) {
    const { bytes } = this.#accessible(fd);
    return encoding ? bytes.toString(encoding) : Buffer.from(bytes);
  }

  #write(fd, bytes, offset = 0, requested = bytes.length - offset, position = undefined) {
    const [inode, descriptor] = [this.#accessible(fd), this.#descriptor(fd)];
    if (descriptor.flags === O_RDONLY) throw systemError('EBADF');
    const start = position ?? descriptor.position;
    const length = this.machine.volume.fitting(inode, start, requested);
    inode.write(bytes.subarray(offset, offset + length), start);
    if (typeof position !== 'number') descriptor.position += length;
    descriptor.stat = this.machine.refresh(descriptor.path, inode);
    if (descriptor.flags & O_DSYNC) this.#flush(descriptor);
    return length;
  }

  #flush({ inode, path }) {
    try {
      this.onFlush(path);
    } catch (error) {
      inode.failFlush();
      throw error;
    }
    this.#checkAlive();
    this.machine.volume.flush(inode);
  }

  #writeAll(fd, bytes) {
    for (let at = 0; at < bytes.length;) at += this.#write(fd, bytes, at);
  }

  /** Makes each function an asynchronous call, on `path` or on its first argument. */
  #calls(effects, path) {
    const wrap = ([name, effect]) => [name, (...args) => this.#call(name, path ?? args[0], () => effect(...args))];
    return Object.fromEntries(Object.entries(effects).map(wrap));
  }

  #handle(fd) {
    const descriptor = this.#descriptor(fd);
    const sync = () => this.#flush(descriptor);
    const effects = {
      read: (...args) => ({ bytesRead: this.#read(fd, ...args) }),
      readFile: (encoding) => this.#readAll(fd, encoding),
      write: (...args) => ({ bytesWritten: this.#write(fd, ...args) }),
      stat: () => descriptor.stat,
      truncate: (size) => descriptor.inode.truncate(size),
      sync,
      datasync: sync,
    };
    const close = async () => this.descriptors.get(fd) === descriptor && this.#close(fd);
    const createReadStream = () => Readable.from([this.#readAll(fd)]).on('close', close);
    return { fd, close, createReadStream, ...this.#calls(effects, descriptor.path) };
  }

  /** The descriptor /proc/PID/fd/FD. Undefined for any other path. */
  #inProc(path) {
    if (!path.startsWith('/proc/')) return undefined;
    const [, , pid, , fd] = path.split('/');
    const descriptors = this.identity.system && this.machine.processes.get(Number(pid))?.descriptors;
    const found = descriptors?.get(Number(fd));
    if (found === undefined) throw systemError('ENOENT', path);
    return found;
  }

  #rmdir(path) {
    this.#checkAlive();
    const { volume } = this.machine;
    if (volume.get(path).children.size > 0) throw systemError('ENOTEMPTY', path);
    this.machine.forget(path);
    volume.remove(path);
  }

  #rename(from, to) {
    this.#checkAlive();
    const { volume } = this.machine;
    volume.get(from);
    for (const path of [from, to]) {
      this.machine.forget(path);
      volume.checkUnlocked(path, 'EPERM');
    }
    if (volume.delaysDeletions && volume.find(to)?.openCount > 0) throw systemError('EPERM', to);
    volume.rename(from, to);
  }

  #files() {
    const { machine } = this;
    const { volume } = machine;
    const stat = (path) => this.#inProc(path)?.inode.stat() ?? machine.stat(path);
    const unlink = (path) => {
      machine.forget(path);
      volume.unlink(path);
    };
    const rm = (path) => {
      const inode = volume.find(path);
      if (inode === undefined || inode.completeDeletion) return;
      if (inode.children === undefined) return unlink(path);
      for (const name of [...inode.children.keys()]) rm(`${path}/${name}`);
      this.#rmdir(path);
    };
    const effects = {
      open: (path, mode) => this.#handle(this.#open(path, mode)),
      readFile: (path, encoding) => this.#with(path, 'r', (fd) => this.#readAll(fd, encoding)),
      writeFile: (path, data, { flag = 'w' } = {}) => this.#with(path, flag, (fd) => this.#writeAll(fd, Buffer.from(data))),
      stat,
      lstat: stat,
      realpath: (path) => path,
      utimes: (path) => machine.refresh(path, Object.assign(volume.get(path), { mtimeMs: Date.now() })),
      mkdir(path, options) {
        try {
          volume.mkdir(path);
        } catch (error) {
          // As Node 20 does on a tmpfs without free inodes.
          throw options?.recursive && error.code === 'ENOSPC' ? systemError('ENOENT', path) : error;
        }
      },
      access(path) {
        if (volume.get(path).completeDeletion) throw systemError('EPERM', path);
      },
      link(from, to) {
        volume.checkUnlocked(from, 'EPERM');
        volume.link(to, volume.get(from));
      },
      unlink,
      rm,
      rmdir: (path) => this.#rmdir(path),
      rename: (from, to) => this.#rename(from, to),
      readdir: (path, options) =>
        [...volume.get(path).children].map(([name, inode]) =>
          options?.withFileTypes ? { name, ...inode.stat() } : String(name),
        ),
    };
    return { constants, ...this.#calls(effects) };
  }

  #syncFiles() {
    const { machine } = this;
    const flush = (fd) => this.#flush(this.#descriptor(fd));
    const write = (...args) => this.#write(...args);
    const blocking =
      (name, effect) =>
      (fd, ...args) => {
        this.onBlockingCall(name, this.#descriptor(fd).path);
        return effect(fd, ...args);
      };
    const withCallback =
      (name, effect) =>
      (fd, ...args) => {
        const done = args.pop();
        this.#call(name, this.#descriptor(fd).path, () => effect(fd, ...args)).then((result) => done(null, result), done);
      };
    return {
      openSync: (path, mode) => this.#open(path, mode),
      closeSync: (fd) => this.#close(fd),
      readSync: (...args) => this.#read(...args),
      writeSync: blocking('write', write),
      fdatasyncSync: blocking('datasync', flush),
      fstatSync: (fd) => (machine.isLocal ? this.#descriptor(fd).inode.stat() : this.#descriptor(fd).stat),
      rmdirSync: (path) => this.#rmdir(path),
      renameSync: (from, to) => this.#rename(from, to),
      existsSync: (path) => machine.volume.find(path) !== undefined,
      readdirSync: (path) => [...machine.volume.get(path).children.keys()],
      readFileSync: (path, encoding) => this.#with(path, 'r', (fd) => this.#readAll(fd, encoding)),
      lstatSync: (path) => machine.stat(path),
      readlinkSync: (link) => {
        const { path, inode } = this.#descriptor(Number(posix.basename(link)));
        return machine.volume.find(path) === inode ? path : `${path} (deleted)`;
      },
      statSync: (path, options) =>
        options?.throwIfNoEntry === false && !machine.volume.find(path) ? undefined : machine.stat(path),
      write: withCallback('write', write),
      fsync: withCallback('sync', flush),
      fdatasync: withCallback('datasync', flush),
      ftruncate: withCallback('truncate', (fd, size) => this.#descriptor(fd).inode.truncate(size)),
    };
  }

  #denoFile(path) {
    const fd = this.#open(path, 'r+');
    const tryLock = async (isExclusive) => {
      const descriptor = this.#descriptor(fd);
      if (descriptor.inode.lockedBy) return false;
      if (isExclusive) descriptor.inode.lockedBy = descriptor;
      return true;
    };
    return { tryLock, close: () => this.#close(fd) };
  }
}
