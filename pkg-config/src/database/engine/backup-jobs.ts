// The values that the engine exchanges for backups on the archive: see src/js/backups.rs.
import type { ExportLines } from './engine.js';

export interface BackupValue {
  readonly key: string;
  readonly expiresAt: number | undefined;
  readonly record: Uint8Array;
}

export interface RequestJob {
  readonly kind: 'request';
  readonly ticket: number;
  /** The key prefix of the backups that planning needs; undefined for none. */
  readonly prefix: string | undefined;
}

/** Pins the local backups and PITR history before the first split. */
export interface UploadJob {
  readonly kind: 'upload';
  readonly backups: readonly BackupValue[];
  readonly historyDays: number | undefined;
}

export interface ExportJob {
  readonly kind: 'export';
  readonly id: string;
  /** The response of DescribeExport, in JSON. */
  readonly description: string;
}

export type BackupJob = RequestJob | UploadJob | ExportJob;

export interface RestoreStep {
  readonly kind: 'restore';
  /** The id of the source. */
  readonly table: number;
  /** The key of the backup, if it restores one. */
  readonly backup: string | undefined;
  readonly atMs: number;
  readonly target: string;
  readonly definition: Uint8Array;
}

export type BackupStep =
  { readonly kind: 'create'; readonly table: string } | { readonly kind: 'delete'; readonly key: string } | RestoreStep;

/** The message of `exists` is the name of the table. */
export type RequestResult = readonly [failure: '' | 'gap' | 'exists' | 'unavailable', message: string];

/** The content of an export. Its consumer frees `lines`. */
export interface ExportSource {
  readonly lines: ExportLines;
  /** The approximate size of a data file before compression. */
  readonly fileBytes: number;
  /** Empty after the last. */
  nextPiece(): Promise<Uint8Array>;
}
