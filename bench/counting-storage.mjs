// A directory that counts the bytes that a database reads, writes and keeps in it.

import { DirectoryStorage } from 'snowglobe';

/** `counted.stored` and its maximum `counted.peak` cover the values written through this adapter. */
export async function countingStorage(directory) {
  const storage = await DirectoryStorage.open(directory);
  const counted = { read: 0, written: 0, stored: 0, peak: 0 };
  const sizes = new Map();
  const resize = (key, size) => {
    counted.stored += size - (sizes.get(key) ?? 0);
    counted.peak = Math.max(counted.peak, counted.stored);
    if (size === 0) sizes.delete(key);
    else sizes.set(key, size);
  };
  const write = (key, value, offset = 0) => {
    counted.written += value.length;
    resize(key, offset + value.length);
  };
  const read = (value) => {
    counted.read += value?.length ?? 0;
    return value;
  };
  return {
    counted,
    isExclusive: storage.isExclusive,
    supportsGetRange: storage.supportsGetRange,
    maxValueBytes: storage.maxValueBytes,
    maxAppendedBytes: storage.maxAppendedBytes,
    get: (key) => storage.get(key).then(read),
    getRange: (key, offset, length) => storage.getRange(key, offset, length).then(read),
    list: (prefix) => storage.list(prefix),
    delete: (key) => storage.delete(key).then(() => resize(key, 0)),
    close: () => storage.close(),
    put(key, value) {
      write(key, value);
      return storage.put(key, value);
    },
    append(key, bytes) {
      write(key, bytes, sizes.get(key));
      return storage.append(key, bytes);
    },
    async batch(operations) {
      for (const { key, value } of operations) if (value !== undefined) write(key, value);
      await storage.batch(operations);
      for (const { key, value } of operations) if (value === undefined) resize(key, 0);
    },
  };
}
