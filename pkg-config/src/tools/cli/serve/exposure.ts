// Keeps a stored database from being served to the network without an access key, unless the command says so.
import { lookup } from 'node:dns/promises';
import { isLoopback } from '../../server/origins.js';
import { UsageError } from '../usage.js';
import type { Command } from './options.js';

/** @throws UsageError */
export async function checkExposure({ directory, host, open, waivesAccessKey }: Command): Promise<void> {
  if (directory === undefined || open.credentials !== undefined || waivesAccessKey || (await isLoopbackName(host))) return;
  throw new UsageError(
    `--data on '${host}' requires an access key, because other machines could read and delete the data. ` +
      'Set SNOWGLOBE_ACCESS_KEY to ID:SECRET, or pass --no-access-key if everyone who can reach the port is trusted',
  );
}

/** Resolves the name as the listener will. An empty one stands for all interfaces. */
async function isLoopbackName(host: string): Promise<boolean> {
  const resolved = host === '' ? undefined : await lookup(host).catch(() => undefined);
  return resolved !== undefined && isLoopback(resolved.address);
}
