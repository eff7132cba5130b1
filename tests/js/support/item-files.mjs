// Reads and writes item files in memory.
import { load } from './compiled.mjs';

const { readItems } = await load('base/formats/read-items.js');
const { CsvItemWriter } = await load('base/formats/csv-writer.js');
const { JsonItemWriter } = await load('base/formats/write-items.js');

/** A table named Tab with these key attributes, such as `{ id: 'S' }`. */
export const tableWith = (keys) => ({ name: 'Tab', keys: Object.keys(keys), types: new Map(Object.entries(keys)) });

/** The items in a string or in bytes, which arrive in chunks of `length` bytes. */
export async function readAll(content, table, options = {}, length = 65_536) {
  const bytes = Buffer.from(content);
  async function* chunks() {
    for (let at = 0; at < bytes.length; at += length) yield bytes.subarray(at, at + length);
  }
  const found = [];
  for await (const records of readItems(chunks, table, options)) found.push(...records.map(({ item }) => item));
  return found;
}

/** The file for these pages of items. */
export function writeAll(format, pages, table) {
  if (format !== 'csv') {
    const writer = new JsonItemWriter(format);
    return pages.map((items) => writer.write(items)).join('') + writer.end();
  }
  const writer = new CsvItemWriter(table);
  const written = pages.map((items) => writer.write(items));
  return writer.header() + written.map((page) => writer.finish(page)).join('');
}
