// The conditions and updates of writes. TTL deletes late, so each treats an expired item as absent.
import { expiryAttributes, type Item, type ItemKey, UNVERSIONED } from './items.js';
import type { KvEntry } from './types.js';

const EXPIRED = 'expiresMs <= :now';
const MISSING = 'attribute_not_exists(pk)';
const IS_LIVE = `NOT ${MISSING} AND NOT ${EXPIRED}`;

/** A text that is built for each call must also be flattened and hashed again, so all are built once. */
const conditionsOf = (text: string) => [text, `${text} OR version = :own`];
const IS_ABSENT = conditionsOf(`${MISSING} OR ${EXPIRED}`);
// Every non-empty string is at least '\0', and a comparison with another type is false.
const IS_UNVERSIONED = conditionsOf(`NOT ${MISSING} AND NOT version >= :expected AND NOT ${EXPIRED}`);
const HAS_VERSION = conditionsOf(`version = :expected AND NOT ${EXPIRED}`);

/**
 * Adds the condition on the version to a write, and returns it.
 *
 * @param own the version that a put writes. If the AWS SDK resends that put, it succeeds again.
 */
export function conditional(input: Record<string, unknown>, expected: string | null | undefined, own?: string): object {
  if (expected === undefined) return input;
  const isUnversioned = expected === UNVERSIONED;
  const values: Record<string, unknown> = { ':now': Date.now() };
  if (expected) values[':expected'] = isUnversioned ? '\0' : expected;
  if (own) values[':own'] = own;
  input.ConditionExpression = (expected === null ? IS_ABSENT : isUnversioned ? IS_UNVERSIONED : HAS_VERSION)[own ? 1 : 0];
  input.ExpressionAttributeValues = values;
  return input;
}

/** Makes a write fail for an absent or expired item, and returns it. The error has an expired item. */
export function ifLive(input: Record<string, unknown>): object {
  input.ConditionExpression = IS_LIVE;
  input.ExpressionAttributeValues = { ':now': Date.now() };
  input.ReturnValuesOnConditionCheckFailure = 'ALL_OLD';
  return input;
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

function additionTexts({ mayCreate, expiresMs, isKnownCounter, version }: AdditionTarget): [update: string, condition: string] {
  const setExpiry = ', expiresMs = if_not_exists(expiresMs, :expiresMs), expires = if_not_exists(expires, :expires)';
  // With only `expiresMs`, a hand-written item would get an unrelated `expires`.
  const expiresLater = 'expiresMs > :now AND attribute_exists(expires)';
  const takesExpiry = isKnownCounter ? `(${expiresLater} OR attribute_not_exists(expiresMs))` : expiresLater;
  const isLive = expiresMs ? takesExpiry : `NOT ${EXPIRED}`;
  const isRunning = `val BETWEEN :min AND :max AND ${version ? 'version = :expected' : 'NOT version = :own'} AND ${isLive}`;
  return [`ADD val :by SET version = :own${expiresMs ? setExpiry : ''}`, mayCreate ? `${MISSING} OR ${isRunning}` : isRunning];
}

/** By the fields that a target has. */
const additions: ReturnType<typeof additionTexts>[] = [];

/** Adds to a live counter, unless it would overflow or already has the version `own`. */
export function addition(
  TableName: string,
  Key: ItemKey,
  { by, low, high }: Amount,
  own: string,
  target: AdditionTarget,
): object {
  const { mayCreate, expiresMs, isKnownCounter, version } = target;
  const kind = (mayCreate ? 1 : 0) + (expiresMs ? 2 : 0) + (isKnownCounter ? 4 : 0) + (version ? 8 : 0);
  additions[kind] ??= additionTexts(target);
  const [UpdateExpression, ConditionExpression] = additions[kind];
  const max = Number.MAX_SAFE_INTEGER;
  const values: Record<string, unknown> = {
    ':now': Date.now(),
    ':by': by,
    ':own': own,
    ':min': -max - low,
    ':max': max - high,
  };
  if (version) values[':expected'] = version;
  if (expiresMs) {
    values[':expiresMs'] = expiresMs;
    values[':expires'] = expiryAttributes(expiresMs).expires;
  }
  return { TableName, Key, UpdateExpression, ConditionExpression, ExpressionAttributeValues: values, ReturnValues: 'ALL_NEW' };
}

/** Reverts an addition, unless another write followed it. */
export const subtraction = (by: number, own: string): object => ({
  UpdateExpression: 'SET val = val - :by',
  ConditionExpression: 'version = :own',
  ExpressionAttributeValues: { ':by': by, ':own': own },
});
