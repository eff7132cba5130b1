// Serves the console's static files from a folder.
import { existsSync } from 'node:fs';
import { readFile, realpath, stat } from 'node:fs/promises';
import { dirname, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { lookup } from 'mrmime';
import type { BodyReply, ServerRequest } from '../../server/messages.js';

function mediaTypeOf(file: string): string {
  const type = lookup(file) ?? 'application/octet-stream';
  return /^text\/|\/json$/.test(type) ? `${type}; charset=utf-8` : type;
}

/** Resolves a path to a file. `/` is the page only for clients that accept HTML; for all others it is the health check. */
async function consoleFile(folder: string, url: string, accept: string): Promise<string | undefined> {
  const path = pathOf(url);
  if (path === undefined || (path === '/' && !accept.includes('text/html'))) return undefined;
  const requested = join(folder, path === '/' ? 'index.html' : path);
  try {
    // Symbolic links are resolved before the check, so that none escapes the folder.
    const file = await realpath(requested);
    if (!file.startsWith(folder + sep)) return undefined;
    return (await stat(file)).isFile() ? file : undefined;
  } catch {
    return undefined;
  }
}

function pathOf(url: string): string | undefined {
  try {
    const path = decodeURIComponent(url.replace(/[?#].*$/, ''));
    return path.includes('\0') ? undefined : path;
  } catch {
    return undefined;
  }
}

/** The package includes the console next to `dist`. A checkout may not have built it. */
export function bundledConsole(): string | undefined {
  const folder = fileURLToPath(new URL('../console', import.meta.url));
  return existsSync(folder) ? folder : undefined;
}

export type ConsoleFiles = (request: ServerRequest) => Promise<BodyReply | undefined>;

/** Returns the handler for the console's files. */
export async function consoleFiles(given: string): Promise<ConsoleFiles> {
  const folder = await realpath(given);
  // The names of the bundled assets contain hashes of their contents. Those of another folder may not.
  const isBundled = given === bundledConsole();
  return async ({ path, headers }) => {
    const file = await consoleFile(folder, path, headers['accept'] ?? '');
    if (file === undefined) return undefined;
    const caching = isBundled && dirname(file) === join(folder, 'assets') ? 'max-age=31536000, immutable' : 'no-cache';
    const responseHeaders = {
      'content-type': mediaTypeOf(file),
      'cache-control': caching,
      'x-content-type-options': 'nosniff',
    };
    return { status: 200, headers: responseHeaders, body: await readFile(file) };
  };
}
