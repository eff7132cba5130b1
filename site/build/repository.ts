// Reads files by their paths in the repository.

import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export const inRoot = (path: string) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

export const read = (path: string) => readFileSync(inRoot(path), 'utf8');

/** The paths are relative to `folder`, with forward slashes. */
export const filesUnder = (folder: string, extension: string) =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith(extension))
    .map((file) => file.replaceAll('\\', '/'));
