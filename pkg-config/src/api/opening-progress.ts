// Reports the loading of a database and the backfills of its template as one series, which is complete only when the opening is.

import type { DescribeTableOutput } from '../base/types/api.js';
import type { Backend } from '../database/engine/backend.js';
import { storageStats } from '../database/engine/maintenance.js';
import type { ProgressHandler } from '../database/options/options.js';
import type { Call } from '../database/template/create.js';
import type { TableDefinition } from '../database/template/definition.js';

export class OpeningProgress {
  #done = 0;
  #total = 0;
  /** The bytes that backfills had left at the last poll. */
  #left = 0;
  #isComplete = false;

  constructor(private readonly handler: ProgressHandler) {}

  /** A tab loads the database again if it becomes the owner later. */
  readonly onLoad: ProgressHandler = (progress) => {
    if (this.#isComplete) this.handler(progress);
    else if (this.#left === 0) {
      this.#total = Math.max(this.#total, progress.total);
      this.#report(progress.done);
    }
  };

  /** It uses only calls that a follower can make. */
  async pollBackfills(backend: Backend, call: Call, tables: readonly TableDefinition[]): Promise<void> {
    // If the failure lasts, the template's own requests report it.
    const left = await bytesToBackfill(backend, call, tables).catch(() => 0);
    if (left === 0) return;
    const [done, total, before] = [this.#done, this.#total, this.#left];
    if (before === 0) {
      // The backfills were unknown while it loaded, so they get the share that it has not reported.
      this.#total += Math.ceil(left);
      this.#report(done && Math.ceil((done / total) * this.#total));
    } else if (left < before) this.#report(total - Math.ceil(((total - done) * left) / before));
    this.#left = left;
  }

  #report(done: number): void {
    if (done < this.#done || done >= this.#total) return;
    this.#done = done;
    this.handler({ done, total: this.#total });
  }

  complete(): void {
    this.#isComplete = true;
    if (this.#total > 0) this.handler({ done: this.#total, total: this.#total });
  }
}

/** It includes the indexes that are not created yet, because DynamoDB adds one at a time. */
async function bytesToBackfill(backend: Backend, call: Call, tables: readonly TableDefinition[]): Promise<number> {
  const { jobs } = await backend.control('database.storageStats', [], storageStats);
  let left = 0;
  for (const { create } of tables) {
    const { TableName } = create;
    const { Table = {} }: DescribeTableOutput = await call('DescribeTable', { TableName }).catch(() => ({}));
    for (const kind of ['GlobalSecondaryIndexes', 'VectorIndexes'] as const) {
      for (const { IndexName } of create[kind] ?? []) {
        const index = Table[kind]?.find((other) => other.IndexName === IndexName);
        if (index !== undefined && index.IndexStatus !== 'CREATING') continue;
        // Only stored rows have a job.
        const job = jobs?.find((other) => other.kind === 'backfill' && other.table === TableName && other.index === IndexName);
        const { done = 0, total } = job ?? { done: index?.ItemCount, total: Table.ItemCount };
        if (total) left += Table.TableSizeBytes! * Math.max(1 - done / total, 0);
      }
    }
  }
  return left;
}
