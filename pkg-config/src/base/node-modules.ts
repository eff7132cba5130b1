// Imports Node's modules on hosts that have them. The specifier is a variable, because bundlers for browsers would otherwise
// try to resolve it and fail.
import { isWorkerd } from './workerd.js';

interface NodeModules {
  'node:crypto': typeof import('node:crypto');
  'node:fs': typeof import('node:fs');
  'node:fs/promises': typeof import('node:fs/promises');
  'node:module': typeof import('node:module');
  'node:os': typeof import('node:os');
  'node:path': typeof import('node:path');
  'node:url': typeof import('node:url');
  'node:worker_threads': typeof import('node:worker_threads');
}

/** @throws the host's error if it lacks the module */
export function nodeModule<Name extends keyof NodeModules>(name: Name): Promise<NodeModules[Name]> {
  return import(/* @vite-ignore */ /* webpackIgnore: true */ name) as Promise<NodeModules[Name]>;
}

/** Whether this is Node or Bun, even if a test runner simulates a browser in it. */
export function isNode(): boolean {
  return typeof process === 'object' && typeof process.versions?.node === 'string';
}

/** Where this host can store a database, for messages. */
export function hostStorages(): string {
  if (isWorkerd) return 'a Durable Object (SnowglobeObject of snowglobe/cloudflare), or an R2Storage as storage';
  if ('indexedDB' in globalThis) return "storage: 'indexeddb' or 'opfs'";
  return isNode() || 'Deno' in globalThis ? 'storage: { directory }' : 'an adapter such as S3Storage as storage';
}

export function rejectDirectory(cause?: unknown): never {
  throw new TypeError(`This host cannot store data in a directory: use ${hostStorages()}`, cause ? { cause } : {});
}
