// Detects that an open OPFS file was removed with the site's data. No event reports that, and Chromium even lets writes to the file succeed.
import { channelListener } from '../../base/channel-listener.js';
import { deferred, failed } from '../../base/deferred.js';
import { clearHostTimeout, delay, elapsedMs, hostTimeout } from '../../base/host-timers.js';
import { emptiedError } from './indexeddb-connection.js';
import type { SiteData } from './site-data.js';

/** A response needs a check that began within this time. One for each response would cost more than the read itself. */
const LEASE_MS = 20;
/** Without requests, the file is checked at this interval, so that live queries end. */
const POLL_MS = 1_000;
/** A worker that has missed a poll was frozen. Its next check waits this long for the announcements that were queued meanwhile. */
const CATCH_UP_MS = 50;

/** The name of an OPFS database's channel. */
export const opfsName = (database: string): string => `snowglobe-opfs:${database}`;

export class OpfsWatch implements SiteData {
  isEmptied = false;
  /** While this is set, an empty file at the same path is a new one, whose opening has not been announced. */
  hasData = false;
  readonly #emptied = deferred();
  readonly emptied = this.#emptied.promise;
  #checkedAt = elapsedMs();
  #checking: Promise<void> | undefined;
  #timer: ReturnType<typeof hostTimeout> | undefined;
  #isStopped = false;
  readonly #openings: BroadcastChannel | undefined;

  /**
   * The caller has the file's only access handle. So a worker that learns of a later opening has a removed file, which its checks would
   * miss now that the path exists again. Stealing a Web Lock does not reach it once Chromium has cleared the site's data.
   */
  constructor(
    private readonly database: string,
    private readonly file: FileSystemFileHandle,
  ) {
    const openedAt = Date.now();
    this.#openings = globalThis.BroadcastChannel && new BroadcastChannel(`snowglobe-opfs-opened:${database}`);
    this.#openings?.addEventListener(
      'message',
      channelListener(({ data }: MessageEvent) => data > openedAt && this.#noteEmptied()),
    );
    this.#openings?.postMessage(openedAt);
    this.#poll();
  }

  whenIntact(): Promise<void> | undefined {
    const verdict = () => (this.isEmptied ? failed(emptiedError(this.database)) : undefined);
    const calledAt = elapsedMs();
    const isCovered = () => calledAt - this.#checkedAt < LEASE_MS;
    // A check in progress is out of date if this worker was frozen during it.
    return isCovered() ? verdict() : this.#check().then(() => (isCovered() ? verdict() : this.#check().then(verdict)));
  }

  /** Ends with a last check. */
  async stop(): Promise<void> {
    clearHostTimeout(this.#timer);
    await this.#check();
    this.#isStopped = true;
    this.#openings?.close();
  }

  #check(): Promise<void> {
    const [started, hadData] = [elapsedMs(), this.hasData];
    this.#checking ??= this.file
      .getFile()
      .then(({ size }) => size === 0 && hadData && this.hasData && this.#noteEmptied())
      .catch(({ name }: Error) => name === 'NotFoundError' && this.#noteEmptied())
      .then(() => (started - this.#checkedAt >= 2 * POLL_MS ? delay(CATCH_UP_MS) : undefined))
      .then(() => {
        this.#checkedAt = started;
        this.#checking = undefined;
      });
    return this.#checking;
  }

  #poll(): void {
    this.#timer = hostTimeout(() => {
      this.#poll();
      void this.#check();
    }, POLL_MS);
  }

  #noteEmptied(): void {
    if (this.#isStopped) return;
    this.isEmptied = true;
    this.#emptied.resolve();
  }
}
