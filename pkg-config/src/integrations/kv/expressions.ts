// The conditions and updates of writes. TTL deletes late, so each treats an expired item as absent.
import { expiryAttributes, type Item, UNVERSIONED } from './items.js';
import type { KvEntry } from './types.js';

const EXPIRED = 'expiresMs <= :now';
const MISSING = 'attribute_not_exists(pk)';

/** @param own the version that a put writes. If the AWS SDK resends that put, it succeeds again. */
export function versionCondition(expected: string | null | undefined, own?: string): object | undefined {
  if (expected === undefined) return undefined;
  const isUnversioned = expected === UNVERSIONED;
  // Every non-empty string is at least '\0', and a comparison with another type is false.
  const matches = isUnversioned ? `NOT ${MISSING} AND NOT version >= :expected` : 'version = :expected';
  const condition = expected === null ? `${MISSING} OR ${EXPIRED}` : `${matches} AND NOT ${EXPIRED}`;
  return {
    ConditionExpression: own ? `${condition} OR version = :own` : condition,
    ExpressionAttributeValues: {
      ':now': Date.now(),
      ...(expected && { ':expected': isUnversioned ? '\0' : expected }),
      ...(own && { ':own': own }),
    },
  };
}

/** The sum of consecutive increments, and the range of their running total, which includes 0. */
export type Amount = Record<'by' | 'low' | 'high', number>;

export interface AdditionTarget {
  mayCreate?: boolean;
  /** The expiry of a new counter. The update fails on a counter without an expiry, unless `isKnownCounter`. */
  expiresMs?: number | undefined;
  /** Set once a read has found an integer. A condition cannot tell it from a hand-written fraction, which must not get an expiry. */
  isKnownCounter?: boolean;
  /** The version that the counter must have. */
  version?: string;
}

/** Whether {@link addition} can keep or set the expiry of a live item. It cannot if that is hand-written, and incomplete or invalid. */
export const hasRegularExpiry = (item: Item, { expiresMs }: KvEntry): boolean =>
  item.expiresMs === undefined || (expiresMs !== undefined && 'expires' in item);

/** Adds to a live counter, unless it would overflow or already has the version `own`. */
export function addition({ by, low, high }: Amount, own: string, target: AdditionTarget): object {
  const { mayCreate, expiresMs, isKnownCounter, version } = target;
  const expiry = expiresMs !== undefined && expiryAttributes(expiresMs);
  const setExpiry = ', expiresMs = if_not_exists(expiresMs, :expiresMs), expires = if_not_exists(expires, :expires)';
  // With only `expiresMs`, a hand-written item would get an unrelated `expires`.
  const expiresLater = 'expiresMs > :now AND attribute_exists(expires)';
  const takesExpiry = isKnownCounter ? `(${expiresLater} OR attribute_not_exists(expiresMs))` : expiresLater;
  const isLive = expiry ? takesExpiry : `NOT ${EXPIRED}`;
  const isRunning = `val BETWEEN :min AND :max AND ${version ? 'version = :expected' : 'NOT version = :own'} AND ${isLive}`;
  return {
    UpdateExpression: `ADD val :by SET version = :own${expiry ? setExpiry : ''}`,
    ConditionExpression: mayCreate ? `${MISSING} OR ${isRunning}` : isRunning,
    ExpressionAttributeValues: {
      ':now': Date.now(),
      ':by': by,
      ':own': own,
      ':min': -Number.MAX_SAFE_INTEGER - low,
      ':max': Number.MAX_SAFE_INTEGER - high,
      ...(version && { ':expected': version }),
      ...(expiry && { ':expiresMs': expiry.expiresMs, ':expires': expiry.expires }),
    },
    ReturnValues: 'ALL_NEW',
  };
}

/** Reverts an addition, unless another write followed it. */
export const subtraction = (by: number, own: string): object => ({
  UpdateExpression: 'SET val = val - :by',
  ConditionExpression: 'version = :own',
  ExpressionAttributeValues: { ':by': by, ':own': own },
});
