// Reads and writes fixtures in JSON, whose stored values are in Base64.

import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';

const fileOf = (name) => new URL(`${name}.json`, import.meta.url);

export const readJson = (name) => JSON.parse(readFileSync(fileOf(name), 'utf8'));

/** It fails if the fixture exists. */
export const writeJson = (name, fixture) =>
  writeFile(fileOf(name), `${JSON.stringify(fixture, undefined, 2)}\n`, { flag: 'wx' });

export const toBase64 = (bytes) => Buffer.from(bytes).toString('base64');
export const fromBase64 = (text) => new Uint8Array(Buffer.from(text, 'base64'));

export const encodeValues = (values) =>
  Object.fromEntries([...values.keys()].sort().map((key) => [key, toBase64(values.get(key))]));
export const decodeValues = (values) => new Map(Object.entries(values).map(([key, value]) => [key, fromBase64(value)]));
