// Validation of `static spread`.

import { unsupportedOption } from '../../../../base/capabilities.js';
import { expect, isRecord, rejectUnknown, shown } from '../../../../base/checks.js';
import type { Settings } from '../../../../database/options/options.js';
import { isNamespace } from '../../object-ids.js';
import type { Namespace, ObjectId } from '../../platform.js';

/** The value of `static spread`. */
export interface SpreadOptions {
  /** The name in `env` of this class's own Durable Object namespace, such as `'SHOP'`. */
  readonly binding: string;
  /** The size of a shard's items and index entries at which it splits: 1 GB by default, and at most 8 GB. */
  readonly splitBytes?: number;
  /** Lets a shard that was rolled back serve reads, so that its data can be copied to a new database. */
  readonly salvage?: boolean;
}

const GB = 2 ** 30;
/** An object has 10 GB, and keeps growing while it splits. */
const SPLIT_BYTES_MAX = 8 * GB;

/** Returns the namespace of the shards, and the engine's option for each load. @throws TypeError */
export function checkSpread(spread: unknown, env: unknown, id: ObjectId) {
  expect(isRecord(spread), 'static spread', spread, "an object such as { binding: 'SHOP' }");
  rejectUnknown('spread option', spread as object, ['binding', 'splitBytes', 'salvage']);
  const { binding, splitBytes = GB, salvage = false } = spread as SpreadOptions;
  expect(typeof binding === 'string', 'spread.binding', binding, "the name of this class's Durable Object binding");
  const isSize = Number.isInteger(splitBytes) && splitBytes > 0 && splitBytes <= SPLIT_BYTES_MAX;
  expect(isSize, 'spread.splitBytes', splitBytes, `an integer from 1 to ${SPLIT_BYTES_MAX} (8 GB)`);
  expect(typeof salvage === 'boolean', 'spread.salvage', salvage, 'a boolean');
  const address = id.toString();
  // The application's `seed` must not determine it: it makes the ids of transactions and databases unique.
  const entropy = (): number => Number(crypto.getRandomValues(new BigUint64Array(1))[0]! >> 11n);
  return {
    namespace: ownNamespace(env, binding, id),
    engineOption: () => ({ splitBytes, salvage, address, entropy: entropy() }),
  };
}

/** The error for an option that a shard does not support, if there is one. */
export function conflictOf(settings: Settings): TypeError | undefined {
  if (settings.objectVersion !== undefined)
    return new TypeError('static spread does not support version and upgrade: migrate the items in pages');
  // Buckets are harmless, because the engine rejects the requests that would use them.
  const name = unsupportedOption('spread', { ...settings, clock: settings.clock !== 'real', buckets: undefined });
  if (name === undefined) return undefined;
  return new TypeError(`static spread does not support the option ${name}: remove it from options()`);
}

/** The shards are in the jurisdiction of the root. */
function ownNamespace(env: unknown, binding: string, id: ObjectId): Namespace {
  const invalid = (problem: string, cause?: unknown): TypeError =>
    new TypeError(`spread.binding is ${shown(binding)}, but ${problem}; it must name this class's Durable Object binding`, {
      cause,
    });
  const namespace = Reflect.get(Object(env), binding) as Namespace | undefined;
  if (namespace === undefined) throw invalid('env has no such binding');
  if (!isNamespace(namespace)) throw invalid('that is not a Durable Object namespace');
  let parsed: ObjectId;
  try {
    parsed = namespace.idFromString(id.toString());
  } catch (cause) {
    throw invalid('that is the namespace of another class', cause);
  }
  const jurisdiction = id.jurisdiction ?? parsed.jurisdiction;
  return jurisdiction === undefined ? namespace : namespace.jurisdiction(jurisdiction);
}
