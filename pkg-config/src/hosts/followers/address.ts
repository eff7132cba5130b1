// The socket of an owner, and its announcement in the lock file. Both are permanent: see docs/internals/followers.md.
import { createHash } from 'node:crypto';
import type { Socket } from 'node:net';
import { StorageError, storageError } from '../../base/storage-error.js';
import type { FolderHost } from '../directory/folder-host.js';
import { PROTOCOL } from '../remote/protocol.js';

/** Tests supply a simulated one. */
export interface SocketHost extends FolderHost {
  readonly net: Pick<typeof import('node:net'), 'connect' | 'createServer'>;
}

/** The version of the frames and the handshake. */
const SOCKET_PROTOCOL = 1;
/** Node 20 pads a shorter abstract name with zeros, and other runtimes do not. The second name would be free for a relay. */
const ABSTRACT_NAME_BYTES = 108;

export const isToken = (value: unknown): value is string => typeof value === 'string' && /^[0-9a-f]{32}$/.test(value);

export const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 32);

/** The field `followers` of the lock file. Only handles with the same one share a directory. */
export const announcementOf = (database: string): string => `${SOCKET_PROTOCOL}.${PROTOCOL} ${digestOf(database)}`;

/** It is not in the directory, where a socket would break copies and file watchers. */
export function addressOf(token: string, platform = process.platform): string {
  const name = `snowglobe-${token}`;
  if (platform === 'linux' || platform === 'android') return `\0${name}`.padEnd(ABSTRACT_NAME_BYTES, '-');
  return platform === 'win32' ? `\\\\.\\pipe\\${name}` : `/tmp/${name}.sock`;
}

export const isSocketFile = (address: string): boolean => address.startsWith('/');

export function socketError(cause: unknown): StorageError {
  const error = storageError('the socket for followers', cause);
  if (error.reason !== 'denied') return error;
  return new StorageError(
    'denied',
    `${error.message}. Deno and Node's permission model require --allow-net. With followers: false, there is no socket`,
    { cause },
  );
}

export function connectTo({ net }: SocketHost, token: string): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket: Socket = net.connect({ path: addressOf(token) }, () => resolve(socket)).on('error', reject);
  });
}
