// Remembers how far a copy is, so that the same command goes on after an interruption.
import { createHash } from 'node:crypto';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

/** How far a table is. */
export interface TableState {
  /** The id of the table that is written: another one of the same name has nothing yet. */
  readonly id: string;
  copied: number;
  isDone: boolean;
  /** Where each segment goes on; `null` before its first page, `'done'` behind its last. */
  readonly segments: unknown[];
}

const SAVE_MS = 1_000;

export class CopyState {
  private savedAt = Date.now();
  private saving: Promise<void> = Promise.resolve();
  /** Resolves when what was written into the target so far is on the disk. */
  flush: () => Promise<void> = async () => undefined;

  private constructor(
    private readonly file: string,
    readonly tables: Record<string, TableState>,
  ) {}

  /** The state of the copy that these words describe. */
  static async open(words: readonly unknown[]): Promise<CopyState> {
    const name = createHash('sha256').update(JSON.stringify(words)).digest('hex').slice(0, 32);
    const cache = process.env['SNOWGLOBE_CACHE'] ?? join(homedir(), '.cache', 'snowglobe');
    const file = join(cache, 'copies', `${name}.json`);
    const text = await readFile(file, 'utf8').catch(() => '{}');
    return new CopyState(file, JSON.parse(text) as Record<string, TableState>);
  }

  /** Saves the state if it has not been saved for a while. */
  async note(): Promise<void> {
    if (Date.now() - this.savedAt < SAVE_MS) return;
    await this.save();
  }

  save(): Promise<void> {
    this.savedAt = Date.now();
    this.saving = this.saving.then(async () => {
      // What is noted must be there after a crash, so the items go first.
      const text = JSON.stringify(this.tables);
      await this.flush();
      await mkdir(dirname(this.file), { recursive: true, mode: 0o700 });
      await writeFile(`${this.file}.new`, text, { mode: 0o600 });
      await rename(`${this.file}.new`, this.file);
    });
    return this.saving;
  }

  /** Forgets a copy that is complete. */
  async forget(): Promise<void> {
    await this.saving;
    await rm(this.file, { force: true });
  }
}
