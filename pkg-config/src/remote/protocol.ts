// What the tabs of a site tell each other. One of them has the database open, and the others send it their calls. Workers do the same
// through a port.

import type { Chronicle } from '../cluster/events.js';
import type { ClusterView } from '../cluster/watch.js';
import type { StorageEvent } from '../persistence/storage-events.js';
import type { OwnKey } from '../storage/encryption/encrypted-storage.js';
import type { PositionCommand } from '../streams/positions.js';
import type { ClusterDescription } from '../types/cluster.js';
import type { Feed } from '../types/feed.js';

/** The version of these messages. Tabs with different ones do not understand each other. */
export const PROTOCOL = 2;

/** The options by which a database answers. They must be alike wherever it is used. */
export type SharedOptions = Readonly<Record<string, unknown>>;

/** A call: its request as bytes, as it lies in the memory of the module. */
export interface Call {
  readonly kind: 'call';
  /** Who sends it: a number that each tab draws. */
  readonly from: number;
  /** The sender counts its calls. */
  readonly number: number;
  /** The sender has the answers of all its calls up to this one. */
  readonly answered: number;
  /** The operation's name; undefined for an HTTP exchange. */
  readonly operation: string | undefined;
  readonly request: Uint8Array;
  /** Whether another owner may have carried it out. */
  readonly isAgain: boolean;
}

/** What a caller cannot do without the database. */
export type Question = 'flush' | 'snapshot' | 'changeKey' | 'position';

/** What those who use a database from elsewhere say. */
export type GuestMessage =
  | { readonly kind: 'who'; readonly from: number; readonly protocol: number }
  | Call
  | {
      readonly kind: 'ask';
      readonly from: number;
      readonly number: number;
      readonly question: Question;
      readonly key?: OwnKey;
      readonly command?: PositionCommand;
    }
  /** Calls a method of the engine that changes the cluster. */
  | { readonly kind: 'order'; readonly method: string; readonly arguments: readonly unknown[] }
  /** Follows a query, under a number of the sender's. */
  | { readonly kind: 'follow'; readonly number: number; readonly operation: string; readonly request: Uint8Array }
  | { readonly kind: 'unfollow'; readonly number: number }
  | { readonly kind: 'bye' };

/**
 * Who is to hear a message: an owner, or whoever there is. An owner that was frozen may wake up beside its successor, and hears what that one is
 * told.
 */
export interface Addressed {
  readonly to?: number | undefined;
}

/** What only the owner can see of the database, as far as it has changed. */
export interface News {
  /** How far the database's time is ahead of the host's. */
  readonly aheadMs: number;
  /** Counts what streams have recorded, and what the trace has noted. */
  readonly recorded: number;
  readonly noted: number;
  readonly feeds?: readonly Feed[];
  readonly chronicle?: Chronicle;
  readonly cluster?: ClusterDescription;
  readonly view?: ClusterView;
  readonly storage?: Omit<StorageEvent, 'error'> & { readonly message?: string };
}

/** What the owner of a database says. */
export type OwnerMessage =
  /** The database is being opened. The owner will answer soon. */
  | { readonly kind: 'opening' }
  | {
      readonly kind: 'welcome';
      readonly owner: number;
      readonly protocol: number;
      readonly options: SharedOptions;
      readonly news: News;
      /** Changes when the owner has dropped the guest and serves it again: messages in between were not heard. */
      readonly link?: number;
      /** Whether `presence` follows. Release 0.1.0 sends none of these. */
      readonly hasPresence?: boolean;
    }
  /** The Web Lock that a worker holds while it serves; undefined if it could not get one. */
  | { readonly kind: 'presence'; readonly owner: number; readonly lock: string | undefined }
  /** `status` and `response` are as the engine leaves them in its registers. */
  | {
      readonly kind: 'answer';
      readonly owner: number;
      readonly number: number;
      readonly status: number;
      readonly response: Uint8Array;
    }
  /** What is new of a query that is followed. */
  | {
      readonly kind: 'change';
      readonly owner: number;
      readonly number: number;
      readonly status: number;
      readonly response: Uint8Array;
    }
  | {
      readonly kind: 'told';
      readonly owner: number;
      readonly number: number;
      readonly value?: Uint8Array | string[] | undefined;
      readonly problem?: string;
    }
  | { readonly kind: 'news'; readonly owner: number; readonly news: News }
  /** The owner closes the database: another one will take over, if there is one. */
  | { readonly kind: 'leave'; readonly owner: number };

/** Draws a number by which a tab is known. */
export const drawId = (): number => Math.floor(Math.random() * Number.MAX_SAFE_INTEGER);

/** Draws a number by which an owner is known. It is higher than that of the owners before, so that nobody goes back to one that wakes up. */
export const drawOwner = (former = 0): number => Math.max(former + 1, Date.now() * 1_024 + Math.floor(Math.random() * 1_024));
