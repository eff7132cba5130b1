// The host's data in the first message of a split: the id of the root, and the options that the new shard must share with its parent.
import type { Settings } from '../../../../database/options/options.js';
import { putRecord } from '../../../../hosts/durable-object/durable-object.js';
import type { ObjectId, ObjectState } from '../../platform.js';
import { SHARD_PREFIX } from '../../shard-map.js';
import type { StorageLayout } from '../layout.js';
import { digestOf } from '../schema.js';
import { checkSpread } from './options.js';

/** A child stores the id of its root outside the database, because `options()` may need it to open that. */
export const ROOT_KEY = `${SHARD_PREFIX}root`;
/** Every shard stores the incarnation of the archive. */
export const INCARNATION_KEY = `${SHARD_PREFIX}incarnation`;

export interface Begin {
  readonly root: string;
  readonly options: string;
  /** A digest. */
  readonly credentials: string;
  readonly message: readonly number[];
  /** Set if the database has an archive. */
  readonly incarnation?: string | undefined;
  /** The parent's. Earlier releases send none, and have the key-value layout. */
  readonly layout?: StorageLayout;
}

export async function storeBegin({ storage }: ObjectState, { root, incarnation }: Begin): Promise<void> {
  await putRecord(storage, ROOT_KEY, root);
  if (incarnation !== undefined) await putRecord(storage, INCARNATION_KEY, incarnation);
}

/** The id of the database's root object; undefined in a child that has not begun. @throws TypeError for an invalid `spread` */
export async function rootIdOf({ id, storage }: ObjectState, spread: unknown, env: unknown): Promise<ObjectId | undefined> {
  const stored = await storage.get(ROOT_KEY);
  if (typeof stored === 'string') return checkSpread(spread, env, id).namespace.idFromString(stored);
  return id.name?.startsWith(SHARD_PREFIX) === true ? undefined : id;
}

export async function beginOf(root: string, settings: Settings, message: Iterable<number>): Promise<Begin> {
  const { region, account = 'none', encryptionKey, credentials } = settings;
  const presence = (value: unknown): string => (value === undefined ? 'unset' : 'set');
  return {
    root,
    options: `region ${region}, account ${account}, encryptionKey ${presence(encryptionKey)}, credentials ${presence(credentials)}`,
    credentials: (await digestOf(JSON.stringify(credentials ?? null))).join(),
    message: [...message],
  };
}

/** @throws Error if the data would lose its protection in this object, or get other ARNs */
export async function checkOptions(begin: Begin, settings: Settings): Promise<void> {
  const own = await beginOf(begin.root, settings, []);
  const rule = 'options() must be the same in all shards, so use this.rootId instead of this.ctx.id';
  if (own.options !== begin.options) throw new Error(`${rule}. A new shard has ${own.options} instead of ${begin.options}`);
  if (begin.incarnation !== undefined && settings.archive === undefined) throw new Error(`${rule}. A new shard has no archive`);
  // A deployment may be rotating them.
  if (own.credentials !== begin.credentials) {
    console.warn(`snowglobe: ${rule}. A new shard has other credentials than its parent, and may reject signed requests`);
  }
}
