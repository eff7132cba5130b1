// Validates the targets of faults (replicas, zones and keys), and converts them for the engine.

import { isRecord, shown } from '../../base/checks.js';
import { binaryBytes } from '../../base/codec/binary.js';
import type { ClusterDescription } from '../../base/types/cluster.js';

/** The target of a fault: a replica's `id` from `cluster.describe()`, or all replicas of the zone `'a'`, `'b'` or `'c'`. */
export type ClusterTarget = number | string;

const WANTED = "a replica ID or a zone name such as 'a'";

/** @throws TypeError for a malformed target */
export function targetName(method: string, target: unknown): string {
  const isId = typeof target === 'number' && Number.isInteger(target) && target >= 0;
  const isName = typeof target === 'string' && /^[a-z]+$/.test(target);
  if (isId || isName) return String(target);
  throw new TypeError(`cluster.${method}() expects ${WANTED}, not ${shown(target)}`);
}

/** Joins several targets with spaces. */
export function targetNames(method: string, targets: unknown): string {
  if (Array.isArray(targets) && targets.length > 0) return targets.map((target) => targetName(method, target)).join(' ');
  throw new TypeError(`cluster.${method}() expects two arrays of targets, such as [3] and ['a'], not ${shown(targets)}`);
}

/** The maximum number of ids in a message. */
const SHOWN_MAX = 24;

/** The error for a target that the engine does not know. */
export function unknownTarget(method: string, names: string, { partitions }: ClusterDescription): TypeError {
  const replicas = partitions.flatMap((partition) => partition.replicas);
  if (replicas.length === 0)
    return new TypeError(`cluster.${method}() has no replicas to target, because there is no table yet`);
  const ids = replicas.map(({ id }) => id).sort((a, b) => a - b);
  const listed = ids.length > SHOWN_MAX ? `${ids.slice(0, SHOWN_MAX).join(', ')} and more` : ids.join(', ');
  const zones = [...new Set(replicas.map(({ zone }) => zone))].sort();
  const known = new Set([...ids.map(String), ...zones]);
  const missing = names.split(' ').filter((name) => !known.has(name));
  const there = `available: replicas ${listed} and zones ${zones.map((zone) => `'${zone}'`).join(', ')}`;
  return new TypeError(`cluster.${method}(): unknown target ${missing.join(' or ')}; ${there}`);
}

const TYPES = ['S', 'N', 'B'];

/** Converts a key of plain or typed values to DynamoDB JSON. Attributes of types that no key can have are omitted. */
export function keyValues(key: unknown): Record<string, object> | undefined {
  if (key === undefined) return undefined;
  if (!isRecord(key)) throw new TypeError(`cluster.leaderOf() expects a key such as { year: 2013 }, not ${shown(key)}`);
  const values: Record<string, object> = {};
  for (const [name, value] of Object.entries(key)) {
    const typed = keyValue(value);
    if (typed !== undefined) values[name] = typed;
  }
  return values;
}

function keyValue(value: unknown): object | undefined {
  if (typeof value === 'string') return { S: value };
  if (typeof value === 'number' || typeof value === 'bigint') return { N: String(value) };
  if (typeof value !== 'object' || value === null) return undefined;
  const bytes = binaryBytes(value);
  if (bytes !== undefined) return { B: bytes };
  const [[type = '', own] = [], ...others] = Object.entries(value);
  if (!TYPES.includes(type) || others.length > 0) return undefined;
  if (type !== 'B') return typeof own === 'string' ? { [type]: own } : undefined;
  const binary = typeof own === 'object' && own !== null ? binaryBytes(own) : undefined;
  return binary && { B: binary };
}
