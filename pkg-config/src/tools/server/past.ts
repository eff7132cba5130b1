// `/_snowglobe/at/TIME` of `snowglobe serve`: DynamoDB's protocol, answered by the database as it was at that second. Any client reads the past
// there, with the same keys as the present.

import type { Snowglobe } from '../../api/snowglobe.js';
import type { HttpRequest, HttpResponse } from '../../database/client/http.js';
import { validationError } from './messages.js';

/** Below which path the past is asked for. */
export const pastPath = '/_snowglobe/at/';

export type PastDatabase = Pick<Snowglobe, 'at' | 'httpEndpoint'>;

/** So many moments are kept open, each until nobody has asked for it for a while: whoever reads a table asks page after page. */
const OPEN_MAX = 4;
const IDLE_MS = 30_000;

interface Moment {
  readonly database: Promise<Snowglobe>;
  timer: ReturnType<typeof setTimeout>;
}

/** Answers requests about the past. */
export class PastEndpoint {
  readonly #present: PastDatabase;
  readonly #moments = new Map<number, Moment>();
  /** The version of the table definitions that the open moments were made with. */
  #catalogVersion: number | undefined;

  constructor(present: PastDatabase) {
    this.#present = present;
  }

  async exchange(request: HttpRequest): Promise<HttpResponse> {
    const second = secondIn(request.path);
    if (second === undefined)
      return validationError('The path must include a time, such as /_snowglobe/at/2026-12-23T10:00:00Z');
    // A second that is not over has no end yet: what is seen of it is not kept.
    const isOver = second < Math.floor(Date.now() / 1_000);
    const database = isOver ? this.#kept(second) : this.#present.at(second * 1_000);
    let then: Snowglobe;
    try {
      then = await database;
    } catch (error) {
      if (error instanceof RangeError) return validationError(error.message);
      throw error;
    }
    try {
      return await then.httpEndpoint().exchange(request);
    } finally {
      if (!isOver) void then.close();
    }
  }

  close(): void {
    for (const second of [...this.#moments.keys()]) this.#leave(second);
  }

  #kept(second: number): Promise<Snowglobe> {
    // A moment has the policies and tags of the time when it was opened, and only the current ones may decide.
    const version = this.#present.httpEndpoint().catalogVersion();
    if (version !== this.#catalogVersion) this.close();
    this.#catalogVersion = version;
    const found = this.#moments.get(second);
    clearTimeout(found?.timer);
    const database = found?.database ?? this.#present.at(second * 1_000);
    const timer = setTimeout(() => this.#leave(second), IDLE_MS);
    timer.unref();
    // The last one that was asked for stands at the end.
    this.#moments.delete(second);
    this.#moments.set(second, { database, timer });
    const [oldest] = this.#moments.keys();
    if (this.#moments.size > OPEN_MAX && oldest !== undefined) this.#leave(oldest);
    return database;
  }

  #leave(second: number): void {
    const moment = this.#moments.get(second);
    clearTimeout(moment?.timer);
    this.#moments.delete(second);
    // A moment that could not be opened has nothing to close.
    moment?.database.then(
      (then) => then.close(),
      () => undefined,
    );
  }
}

/** The second that a path names, since 1970. Clients put a slash behind the path of their endpoint. */
function secondIn(path: string): number | undefined {
  const [text = ''] = path.slice(pastPath.length).split(/[/?]/, 1);
  try {
    const ms = Date.parse(decodeURIComponent(text));
    return Number.isNaN(ms) ? undefined : Math.floor(ms / 1_000);
  } catch {
    return undefined;
  }
}
