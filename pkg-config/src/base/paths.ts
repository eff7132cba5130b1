// Makes paths absolute without waiting for an import, during which the working directory could change.
import { isPageBuild } from './edition.js';

/** An internal option: the working directory at an earlier step of the opening. */
export const CWD = Symbol();

/** Empty if the host has none, or it was deleted. */
export function workingDirectory(): string {
  try {
    // An exception would slow down each wake of a Durable Object.
    return isPageBuild || typeof process === 'undefined' ? '' : process.cwd();
  } catch {
    return '';
  }
}

export function absolutePath(path: string, base = workingDirectory()): string {
  if (isPageBuild || base === '' || path === '') return path;
  const paths = process.getBuiltinModule?.('node:path');
  if (paths !== undefined) return paths.resolve(base, path);
  return (base.startsWith('/') ? /^\// : /^(?:[\\/]|[a-z]:)/i).test(path) ? path : `${base}/${path}`;
}
