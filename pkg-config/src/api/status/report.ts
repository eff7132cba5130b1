// Assembles a status from the findings of several checks. It uses no wasm, because `connect()` needs it too.
import { deadlineTimer } from '../../base/host-timers.js';
import type { DatabaseStatus, ShardStatus, StatusProblem } from './types.js';

/** The time for one check of a storage or a bucket. */
export const CHECK_TIMEOUT_MS = 5_000;
/** The time for a shard to load, and to run its checks. */
export const SHARD_TIMEOUT_MS = 10_000;

export type Draft<Type> = { -readonly [Name in keyof Type]: Type[Name] };

export const describeError = (error: unknown): string => (error as Error | undefined)?.message ?? String(error);

export const seconds = (ms: number): string => `${Math.round(ms / 1000)} s`;

export function withTimeout<Result>(ms: number, work: Result | Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const cancel = deadlineTimer(() => reject(new Error(`No response within ${seconds(ms)}`)), ms);
    Promise.resolve(work).finally(cancel).then(resolve, reject);
  });
}

/** Orders the problems, and derives the verdict. */
export function verdict(problems: StatusProblem[]): Pick<DatabaseStatus, 'state' | 'problems'> {
  problems.sort((a, b) => Number(b.severity === 'critical') - Number(a.severity === 'critical'));
  return { state: problems[0]?.severity ?? 'ok', problems };
}

/** The findings about one shard. */
export class Report {
  readonly shard: Draft<ShardStatus>;
  readonly oldestMs = { lock: 0, indexChange: 0, streamRecord: 0, unshippedCommit: 0 };
  readonly database: Draft<Pick<DatabaseStatus, 'archive' | 'restore'>> = {};
  readonly #problems: StatusProblem[] = [];

  constructor(name: string) {
    this.shard = { name, from: '0'.repeat(16), to: 'f'.repeat(16), isReachable: true };
  }

  add(severity: StatusProblem['severity'], code: StatusProblem['code'], message: string, action: string): void {
    this.#problems.push({ code, severity, shard: this.shard.name, message, action });
  }

  get status(): DatabaseStatus {
    return { ...verdict(this.#problems), shards: [this.shard], ...this.database };
  }
}

export function unreachable(name: string, error: unknown, action: string): DatabaseStatus {
  const report = new Report(name);
  report.shard.isReachable = false;
  report.add('critical', 'unreachable', describeError(error), action);
  return report.status;
}
