// The archive of one incarnation of a database: its cuts, its window and its backups. It caches only data keys.

import { describeAmbiguity } from '../../base/restore-point.js';
import { StorageError } from '../../base/storage-error.js';
import { type MasterKey, unwrapKey } from '../storage/encryption/wrapped-key.js';
import { type ArchiveBucket, mapConcurrently } from './bucket.js';
import { type Choice, chooseCut, floorOf } from './cut.js';
import type { TimeRule } from './eras.js';
import {
  type ArchiveDamage,
  ignoreDamage,
  invalidRestoreTime,
  isArchiveDamage,
  isoTime,
  withRestorableTime,
} from './errors.js';
import { type ClockStep, isRestoringAt, timeAt } from './headers.js';
import {
  archivePrefix,
  backupKey,
  dataKeyKey,
  destroyedKey,
  lostKey,
  numbered,
  numbersOf,
  shardsPrefix,
  unescaped,
  windowPrefix,
} from './layout.js';
import type { Destruction, Ending, Extent } from './lineage.js';
import { ShardHistory } from './shard-history.js';
import { Timeline } from './timeline.js';
import { type ArchiveId, type Cut, isAtOrBefore, type Position, type RestorableWindow, ROOT_SHARD } from './types.js';
import { ArchiveValue, type DataKeySource, encodeValue } from './value.js';

export const LATEST = Number.POSITIVE_INFINITY;
/** The damaged values that the search for a restorable time steps over. */
const DAMAGES_MAX = 64;

export interface PinnedCut extends Cut {
  /** If set, retention deletes the backup after this time. */
  readonly expiresAt?: number;
}

export interface ArchivedBackup {
  readonly cut: PinnedCut;
  /** Opaque here, and encrypted with the root's data key. */
  readonly description: Uint8Array;
}

export function isDuringRestore({ points }: Choice): boolean {
  const { header, group } = points.get(ROOT_SHARD)!;
  return isRestoringAt(header, group);
}

/** The backward steps of the clock between the start of the window and a cut. */
export const stepsSince = (start: Cut | undefined, { points }: Choice): ClockStep[] =>
  [...points].flatMap(([shard, point]) => {
    const first = start?.positions.find((position) => position.shard === shard);
    return point.header.steps?.filter((step) => isAtOrBefore(step, point) && !(first && isAtOrBefore(step, first))) ?? [];
  });

const includes = ({ positions }: Cut, earlier: Cut): boolean =>
  earlier.positions.every((old) => positions.some((own) => own.shard === old.shard && isAtOrBefore(old, own)));

export class Archive {
  readonly id: ArchiveId;
  readonly #dataKeys = new Map<number, Uint8Array>();

  /** Only the bodies of encrypted values need `keys`. */
  constructor(
    readonly bucket: ArchiveBucket,
    { source, incarnation }: ArchiveId,
    readonly keys: readonly MasterKey[] = [],
  ) {
    this.id = { source, incarnation };
  }

  timeline(shard: number): Timeline {
    return new Timeline(this.bucket, { ...this.id, shard });
  }

  /** All that have uploaded anything, including the children of incomplete splits. */
  async shards(): Promise<number[]> {
    const names = (await this.bucket.names(shardsPrefix(this.id))).filter((name) => /^\d+$/.test(name));
    return [...new Set([ROOT_SHARD, ...names.map(Number)])].sort((a, b) => a - b);
  }

  dataKey(shard: number): DataKeySource {
    return async () => {
      const key = this.#dataKeys.get(shard) ?? (await this.#unwrap(shard));
      this.#dataKeys.set(shard, key);
      return key;
    };
  }

  async #unwrap(shard: number): Promise<Uint8Array> {
    const value = await ArchiveValue.open(this.bucket, dataKeyKey({ ...this.id, shard }));
    for (const masterKey of this.keys) {
      const unwrapped = await unwrapKey(await value.body(), masterKey);
      if (unwrapped !== undefined) return unwrapped.key;
    }
    const problem = this.keys.length === 0 ? ': pass its encryption key' : ` with a different key, in "${value.key}"`;
    throw new StorageError('key', `the archive of the database "${this.id.source}" is encrypted${problem}`);
  }

  /** The cut before which nothing is restorable, if one was recorded. Its time is in its key, so damage only costs its positions. */
  async windowStart(): Promise<Cut | undefined> {
    const number = numbersOf(await this.bucket.list(windowPrefix(this.id))).at(-1);
    return number === undefined ? undefined : (await this.#windowAt(number)).cut;
  }

  async #windowAt(number: number) {
    const key = numbered(windowPrefix(this.id), number);
    const header = (await ArchiveValue.find<Cut & { movedAt?: number }>(this.bucket, key).catch(ignoreDamage))?.header;
    return { cut: { time: header?.time ?? number, positions: header?.positions ?? [] }, movedAt: header?.movedAt };
  }

  /** The last start of the window that is at least so old, and the keys of the starts before it. */
  async settledWindow(now: number, ageMs: number): Promise<{ cut: Cut; obsolete: string[] } | undefined> {
    const numbers = numbersOf(await this.bucket.list(windowPrefix(this.id)));
    while (numbers.length > 0) {
      const { cut, movedAt } = await this.#windowAt(numbers.pop()!);
      if (movedAt === undefined || Math.abs(now - movedAt) >= ageMs)
        return { cut, obsolete: numbers.map((number) => numbered(windowPrefix(this.id), number)) };
    }
    return undefined;
  }

  /** Moves the start of the window forward to a cut. */
  async startWindow(cut: Cut, movedAt?: number): Promise<void> {
    const { positions } = cut;
    const timeOf = async ({ shard, log, group }: Position) => timeAt((await this.timeline(shard).end(log)).header, group);
    const time = Math.max(...(await mapConcurrently(positions, timeOf)));
    const last = numbersOf(await this.bucket.list(windowPrefix(this.id))).at(-1) ?? -1;
    // After a backward step of the clock, a later cut has an earlier time. Its key must still be the last.
    const start = time < last ? await this.windowStart() : undefined;
    const isLater = start !== undefined && start.positions.length > 0 && includes(cut, start) && !includes(start, cut);
    const key = numbered(windowPrefix(this.id), isLater ? last + 1 : time);
    if (isLater || last < time)
      await this.bucket.create(key, await encodeValue(key, { positions, movedAt, ...(isLater && { time }) }));
  }

  /** Takes back retention's moves of the window beyond a time, unless it has deleted by them already. */
  async reopenWindow(time: number): Promise<void> {
    const numbers = numbersOf(await this.bucket.list(windowPrefix(this.id)));
    for (let number = numbers.pop(); number !== undefined && number > time; number = numbers.pop()) {
      const { cut, movedAt } = await this.#windowAt(number);
      if (movedAt === undefined) return;
      // A deletion ends with that of the earlier starts.
      const isWhole = async ({ shard, log }: Position) => (await this.timeline(shard).missingLogs(0, log)).length === 0;
      if (numbers.length === 0 && (await mapConcurrently(cut.positions, isWhole)).includes(false)) return;
      await this.bucket.remove([numbered(windowPrefix(this.id), number)]);
    }
  }

  /** The latest cut up to a time, even if that is in a gap or ambiguous. Undefined if there is none in the window. */
  async choose(at = LATEST, rule?: TimeRule): Promise<Choice | undefined> {
    const start = await this.windowStart();
    const choosing = chooseCut((shard) => this.timeline(shard), start, at, rule);
    if (start === undefined || at >= start.time) return choosing;
    const choice = await choosing.catch(ignoreDamage);
    return choice && stepsSince(start, choice).length > 0 && includes(choice.cut, start) ? choice : undefined;
  }

  /** The latest cut within these positions. It saves the search for the end of each log. */
  async chooseWithin(ends: readonly Position[]): Promise<Choice | undefined> {
    const logs = new Map(ends.map(({ shard, log }) => [shard, log]));
    return chooseCut(
      (shard) => new Timeline(this.bucket, { ...this.id, shard }, logs.get(shard)),
      await this.windowStart(),
      LATEST,
    );
  }

  /** The cut for a restore, by default the latest. @throws InvalidRestoreTimeException; ArchiveDamage */
  async chooseCut(at = LATEST, rule?: TimeRule): Promise<Cut> {
    return this.accept(await this.choose(at, rule), at);
  }

  /** @throws InvalidRestoreTimeException unless the choice restores that time */
  async accept(choice: Choice | undefined, at: number): Promise<Cut> {
    const name = `the database "${this.id.source}"`;
    if (choice === undefined) {
      const window = at === LATEST ? undefined : await this.window();
      if (window === undefined) throw invalidRestoreTime(`The first upload of ${name} is incomplete, so it cannot be restored`);
      throw invalidRestoreTime(`The earliest restorable time of ${name} is ${isoTime(window.earliest)}`);
    }
    if (choice.ambiguity !== undefined) throw invalidRestoreTime(describeAmbiguity(at, choice.ambiguity));
    if (choice.gap !== undefined && at !== LATEST) {
      const { from, to } = choice.gap;
      throw invalidRestoreTime(
        `The archive of ${name} has a gap from ${isoTime(from)} to ${isoTime(to)}: choose a time outside it`,
      );
    }
    if (isDuringRestore(choice)) throw invalidRestoreTime(`At that time, ${name} was being restored: choose another time`);
    if (choice.jump !== undefined) {
      console.warn(
        `snowglobe: the clock jumped back from ${isoTime(choice.jump.from)} to ${isoTime(choice.jump.to)}, so the archive of ${name} ` +
          `may have ${isoTime(at)} more than once. Using the likeliest state. To restore another, pass occurrence`,
      );
    }
    return choice.cut;
  }

  /** Undefined until the first upload is complete. */
  async window(timelineOf = (shard: number) => this.timeline(shard)): Promise<RestorableWindow | undefined> {
    const start = await this.windowStart();
    const choice = await chooseCut(timelineOf, start, LATEST);
    if (choice === undefined) return undefined;
    let earliest = start?.time ?? 0;
    const founders = new Set(start === undefined ? [ROOT_SHARD] : []);
    for (const shard of founders) {
      const first = await timelineOf(shard).firstReadable();
      earliest = Math.max(earliest, first?.header.times[0] ?? 0);
      for (const [, other] of first?.header.needs ?? []) founders.add(other);
    }
    const steps = stepsSince(start, choice);
    earliest = Math.min(earliest, ...steps.map(({ to }) => to));
    const latest = Math.max(choice.cut.time, earliest, ...steps.map(({ from }) => from).filter((from) => from <= Date.now()));
    const gaps = [...choice.points.values()].flatMap(({ header }) => header.gaps).filter(({ to }) => to > earliest);
    return { earliest, latest, gaps: gaps.sort((a, b) => a.from - b.from) };
  }

  /** Checks that the values of a cut exist. It does not read them. @throws ArchiveDamage */
  async check({ positions }: Cut): Promise<void> {
    await mapConcurrently(positions, (position) => this.timeline(position.shard).check(position));
  }

  /** The same with the data keys. */
  async checkWithKeys({ positions }: Cut): Promise<void> {
    await mapConcurrently(positions, (position) => this.timeline(position.shard).checkWithKey(position));
  }

  /** `baseName` is that of an earlier call, for a restore that resumes. */
  history(position: Position, baseName?: string): Promise<ShardHistory> {
    return ShardHistory.open(this.timeline(position.shard), this.dataKey(position.shard), position, baseName);
  }

  /** Adds the latest restorable time to an `ArchiveDamage`. Any other error is returned as it is. */
  async explain(error: unknown): Promise<unknown> {
    const isOwn = isArchiveDamage(error) && error.key.startsWith(archivePrefix(this.id));
    return isOwn ? withRestorableTime(error, await this.#timeBefore(error)) : error;
  }

  async #timeBefore({ key: first }: ArchiveDamage): Promise<number | undefined> {
    const start = await this.windowStart();
    for (let [key, limit, count] = [first, LATEST, 0]; count < DAMAGES_MAX; count += 1) {
      try {
        const shard = Number(key.slice(archivePrefix(this.id).length).split('/')[0]);
        const before = Number.isNaN(shard) ? undefined : await this.timeline(shard).timeBefore(key, floorOf(start, shard));
        const time = before ?? (shard > ROOT_SHARD ? await this.#timeWithout(shard, start) : undefined);
        if (time === undefined) return undefined;
        limit = Math.min(time, limit - 1);
        let choice = await this.choose(limit);
        for (; choice?.gap !== undefined; choice = await this.choose(limit)) limit = Math.min(choice.gap.from, limit) - 1;
        if (choice === undefined || isDuringRestore(choice)) return undefined;
        await this.check(choice.cut);
        return limit;
      } catch (error) {
        ignoreDamage(error);
        key = (error as ArchiveDamage).key;
      }
    }
    return undefined;
  }

  /** The last time before a shard joined the database. */
  async #timeWithout(excluded: number, start: Cut | undefined): Promise<number | undefined> {
    const others = (shard: number) => (shard === excluded ? undefined : this.timeline(shard));
    return (await chooseCut(others, start, LATEST))?.cut.time;
  }

  /** Retention keeps its cut until it is deleted. An existing backup of that name stays. */
  async putBackup(name: string, { cut, description }: ArchivedBackup): Promise<void> {
    const key = backupKey(this.id, name);
    const dataKey = this.keys.length > 0 ? await this.dataKey(ROOT_SHARD)() : undefined;
    await this.bucket.create(key, await encodeValue(key, cut, description, dataKey));
  }

  async backup(name: string): Promise<ArchivedBackup | undefined> {
    const value = await ArchiveValue.find<Cut>(this.bucket, backupKey(this.id, name), 'whole');
    return value && { cut: value.header, description: await value.body(this.dataKey(ROOT_SHARD)) };
  }

  /** It needs no key. */
  async backupCut(name: string): Promise<PinnedCut | undefined> {
    return (await ArchiveValue.find<Cut>(this.bucket, backupKey(this.id, name)))?.header;
  }

  async backupNames(): Promise<string[]> {
    return (await this.bucket.names(backupKey(this.id, ''))).filter((name) => name !== '').map(unescaped);
  }

  deleteBackup(name: string): Promise<void> {
    return this.bucket.remove([backupKey(this.id, name)]);
  }

  /** Marks a backup that lacks a value. Readers check it again, because an operator may have recovered that. */
  async markLost(name: string, time: number): Promise<void> {
    if ((await this.lostAt(name)) === undefined)
      await this.bucket.create(lostKey(this.id, name), await encodeValue(lostKey(this.id, name), { time }));
  }

  async lostAt(name: string): Promise<number | undefined> {
    return (await ArchiveValue.find<{ time: number }>(this.bucket, lostKey(this.id, name)).catch(ignoreDamage))?.header.time;
  }

  async lostNames(): Promise<string[]> {
    return (await this.bucket.names(lostKey(this.id, ''))).map(unescaped);
  }

  /** Retention erases the archive `days` after this time, unless it grows beyond `extent`. */
  async markDestroyed(time: number, extent?: Extent, scope?: Pick<Ending, 'withAncestors'>): Promise<void> {
    await this.bucket.put(destroyedKey(this.id), await encodeValue(destroyedKey(this.id), { time, extent, ...scope }));
  }

  unmarkDestroyed(): Promise<void> {
    return this.bucket.remove([destroyedKey(this.id)]);
  }

  async destruction() {
    return (await ArchiveValue.find<Destruction>(this.bucket, destroyedKey(this.id)))?.header;
  }
}
