// The identities of items and partitions. Replicas and the table `SnowglobeSync` store them, so they must never change.
import { base64 } from '../../base/bytes.js';
import { significand } from '../../base/formats/numbers.js';
import type { Action, ActionInput, ActionKind, WireItem, WireValue } from './protocol.js';

/** The partition key, and the sort key if there is one. */
export type KeyNames = readonly string[];

/** Equal keys can be written in several ways: `1.0` and `1`, or base64 with other padding bits. */
function canonical({ S, N, B }: WireValue): string {
  if (typeof S === 'string') return S;
  if (typeof B === 'string') return btoa(atob(B));
  const { digits, exponent } = significand(N as string);
  return `${digits && (N as string).startsWith('-') ? '-' : ''}${digits}e${exponent}`;
}

/** @throws Error if the item lacks a key attribute. It does not check their types. */
export const itemId = (table: string, names: KeyNames, item: WireItem): string =>
  JSON.stringify([table, ...names.map((name) => canonical(item[name]!))]);

export const partitionId = (table: string, names: KeyNames, item: WireItem): string => itemId(table, names.slice(0, 1), item);

export const keyOf = (names: KeyNames, item: WireItem): WireItem =>
  Object.fromEntries(names.map((name) => [name, item[name]!]));

export const actionParts = (action: Action) => Object.entries(action)[0] as [ActionKind, ActionInput];

/** For writers, messages and the tokens of the log. */
export const randomId = (): string => base64(crypto.getRandomValues(new Uint8Array(12)));
