// The I/O of DynamoDB's backup, PITR and export operations on the archive. The engine validates the requests and builds the responses.
import { joined } from '../../base/bytes.js';
// biome-ignore lint/style/noRestrictedImports: it is the deadline of a request.
import { clearHostTimeout, delay, hostTimeout } from '../../base/host-timers.js';
import type { TableDescription } from '../../base/types/api.js';
import type {
  BackupJob,
  BackupValue,
  ExportJob,
  ExportSource,
  RequestJob,
  RequestResult,
  RestoreStep,
  UploadJob,
} from '../engine/backup-jobs.js';
import type { Engine } from '../engine/engine.js';
import type { Session } from '../engine/session.js';
import { inUpgradeError } from '../engine/upgrade-errors.js';
import { type Archive, LATEST, stepsSince } from './archive.js';
import { findBackups, HISTORY, type ListedBackup } from './backup-list.js';
import { ignoreDamage, isInvalidRestoreTime } from './errors.js';
import { readExport, type TablePoint } from './export-source.js';
import { timeAt } from './headers.js';
import { type TableRequest, withRetries } from './restores.js';
import { type Cut, SKEW_MS } from './types.js';

const TIMEOUT_SECONDS = 60;
/** A restore responds after its table is ACTIVE or after these waits, so that a small table is usable at once, as without an archive. */
const ACTIVATION_WAITS_MS = [10, 20, 40, 80, 150, 300, 600, 800];
const DAY_MS = 86_400_000;
const SUCCESS: RequestResult = ['', ''];

/** The calls that concern all shards of a database. */
export interface ArchivedDatabase {
  archive(): Promise<Archive>;
  /** Returns a cut with all writes that were acknowledged before the call. */
  flush(): Promise<Cut>;
  /** Returns false if the name is taken. */
  restoreTable(request: TableRequest): Promise<boolean>;
}

export interface OperationHost extends ArchivedDatabase {
  /** Undefined if the table does not exist. */
  describeTable(name: string): Promise<TableDescription | undefined>;
  /** Writes the files of an export, and ends it with its result or error. */
  runExport(job: ExportJob, read: <Result>(write: (source: ExportSource) => Promise<Result>) => Promise<Result>): Promise<void>;
}

const putBackup = (archive: Archive, cut: Cut, { key, expiresAt, record }: BackupValue): Promise<void> =>
  archive.putBackup(key, { cut: expiresAt === undefined ? cut : { ...cut, expiresAt }, description: record });

const unavailable = (cause: string): RequestResult => ['unavailable', `The archive could not complete the request: ${cause}`];

/** One job of the engine. */
export class ArchiveOperation {
  readonly #session: Session;
  readonly #host: OperationHost;
  #hasTimedOut = false;

  constructor(session: Session, host: OperationHost) {
    this.#session = session;
    this.#host = host;
  }

  /** It never rejects. */
  run(job: BackupJob): Promise<void> {
    return job.kind === 'request' ? this.#serve(job) : job.kind === 'upload' ? this.#upload(job) : this.#export(job);
  }

  #change<Result>(change: (engine: Engine) => Result): Result {
    return this.#session.change(change);
  }

  async #serve(job: RequestJob): Promise<void> {
    const session = this.#session;
    const finish = (result: RequestResult): void => {
      if (this.#hasTimedOut) return;
      session.completeWith((engine) => engine.finishBackupRequest(job.ticket, ...result));
    };
    const afterSecond = (call: () => void): (() => void) =>
      session.loader?.pauses?.timeout(call, 1000) ?? clearHostTimeout.bind(undefined, hostTimeout(call, 1000));
    // `close()` waits for the request, but must not wait for the bucket.
    const watch = (seconds: number): void => {
      if (session.isOpen && seconds < TIMEOUT_SECONDS) {
        cancel = afterSecond(() => watch(seconds + 1));
        return;
      }
      const cause = session.isOpen ? `it has timed out after ${seconds} seconds` : 'the database was closed';
      finish(unavailable(`${cause}. It may still take effect`));
      this.#hasTimedOut = true;
    };
    let cancel = afterSecond(() => watch(1));
    finish(
      await this.#execute(job).catch(
        (error): RequestResult => (isInvalidRestoreTime(error) ? ['gap', error.message] : unavailable(error.message)),
      ),
    );
    cancel();
  }

  async #execute({ ticket, prefix }: RequestJob): Promise<RequestResult> {
    await this.#session.whenExecuted();
    const backups = prefix === undefined ? [] : await findBackups(await this.#host.archive(), prefix, this.#session.time());
    const step = this.#change((engine) => engine.planBackupRequest(ticket, joined(backups.map(({ record }) => record))));
    if (step?.kind === 'restore')
      return this.#restore(
        step,
        backups.find(({ key }) => key === step.backup),
      );
    // DescribeBackup must not call it available.
    if (step === undefined) for (const { archive, cut, isLost } of backups) if (isLost) await archive.checkWithKeys(cut);
    if (step?.kind === 'create') await this.#create(ticket, step.table);
    if (step?.kind === 'delete') await this.#delete(backups.filter(({ key }) => key === step.key));
    return SUCCESS;
  }

  async #delete(backups: readonly ListedBackup[]): Promise<void> {
    // A failure of the upgrade could not undo it.
    if (this.#session.persistence?.attempt?.isActive) throw inUpgradeError('The deletion of a backup in the archive');
    for (const { archive, key } of backups) await archive.deleteBackup(key);
  }

  async #create(ticket: number, table: string): Promise<void> {
    // The archive gets nothing of an atomic upgrade before its end, so the backup would silently lack those changes.
    if (this.#session.persistence?.attempt?.isActive) throw inUpgradeError('A backup to the archive');
    const { ItemCount = 0, TableSizeBytes = 0 } = (await this.#host.describeTable(table)) ?? {};
    const cut = await this.#host.flush();
    const archive = await this.#host.archive();
    const [mark] = crypto.getRandomValues(new Uint32Array(1));
    const backup = this.#change((engine) => engine.createBackup(ticket, mark!, ItemCount, TableSizeBytes));
    if (backup !== undefined) await putBackup(archive, cut, backup);
  }

  async #restore({ table, atMs, target, definition }: RestoreStep, backup: ListedBackup | undefined): Promise<RequestResult> {
    // A second stands for its end, except for the one in which PITR was enabled.
    const since = this.#change((engine) => engine.recoverySince(table)) ?? 0;
    const { archive, cut, history }: TablePoint = backup ?? (await this.#pointAt(since >= atMs ? since : atMs + 999));
    await archive.check(cut).catch(async (error) => Promise.reject(await archive.explain(error)));
    const request = { ...archive.id, cut, selector: { table, ...history }, at: atMs, definition };
    if (this.#hasTimedOut || !(await this.#host.restoreTable(request))) return ['exists', target];
    for (const waitMs of ACTIVATION_WAITS_MS) {
      await delay(waitMs);
      if ((await this.#host.describeTable(target).catch(() => {}))?.TableStatus !== 'CREATING') break;
    }
    return SUCCESS;
  }

  /** @throws InvalidRestoreTimeException */
  async #pointAt(time: number, isPresent = false): Promise<TablePoint> {
    const archive = await this.#host.archive();
    const pinned = await archive.backupCut(HISTORY);
    const history = pinned !== undefined &&
      time <= pinned.time && { archive, cut: pinned, history: { second: Math.floor(time / 1000) } };
    // Otherwise a shard whose uploads lag would silently contribute an earlier state.
    const latest = await this.#host.flush().catch((error) => (history ? undefined : Promise.reject(error)));
    // The present includes the commits from before a correction of the clock.
    if (isPresent && latest !== undefined && latest.time > this.#session.time() + SKEW_MS) return { archive, cut: latest };
    const choosing = archive.choose(time, isPresent ? { occurrence: LATEST } : {});
    const choice = await (history ? choosing.catch(ignoreDamage) : choosing);
    // After such a correction, an earlier time than that of the history may follow it.
    const needsLog = choice !== undefined && (choice.ambiguity !== undefined || stepsSince(pinned, choice).length > 0);
    if (history && !needsLog) return history;
    return { archive, cut: await archive.accept(choice, time) };
  }

  #export(job: ExportJob): Promise<void> {
    const { TableId, ExportTime, StartTime } = JSON.parse(job.description).ExportDescription;
    const time = Math.min(Math.floor(ExportTime) * 1000 + 999, Math.round(StartTime * 1000));
    const mayRetry = (error: unknown): boolean => this.#session.isOpen && !isInvalidRestoreTime(error);
    return this.#host.runExport(job, async (write) => {
      // It may be the cause of the restarts.
      if (this.#session.time() > StartTime * 1000 + DAY_MS) throw new Error('The export has not finished within 24 hours');
      return readExport(
        this.#session,
        job.id,
        TableId,
        await withRetries(() => this.#pointAt(time, ExportTime >= Math.floor(StartTime)), mayRetry),
        write,
      );
    });
  }

  async #upload(job: UploadJob): Promise<void> {
    const error = await this.#pinBase(job).catch((cause: Error) => cause);
    if (!this.#session.isOpen) return;
    if (error !== undefined)
      console.warn('snowglobe: the first split waits until the backups and the PITR history are archived', error);
    this.#session.completeWith((engine) => engine.endBackupUpload(error === undefined));
  }

  async #pinBase({ backups, historyDays }: UploadJob): Promise<undefined> {
    const archive = await this.#host.archive();
    // During an outage of the bucket, this fails without the cost of a checkpoint.
    if ((await archive.backupNames()).includes(HISTORY)) await archive.deleteBackup(HISTORY);
    const started = this.#session.time();
    const position = await this.#session.persistence!.shipper!.flush({ base: true });
    const { header } = await archive.timeline(position.shard).end(position.log);
    const cut = { time: Math.max(started, timeAt(header, position.group)), positions: [position] };
    await archive.check(cut);
    for (const backup of backups) await putBackup(archive, cut, backup);
    if (historyDays === undefined) return;
    await putBackup(archive, cut, { key: HISTORY, expiresAt: cut.time + historyDays * DAY_MS, record: new Uint8Array(0) });
  }
}
