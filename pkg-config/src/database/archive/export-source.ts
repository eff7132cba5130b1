// The lines of a full export, read from the archive. src/transfer/archived_export.rs describes the passes.
import type { ExportSource } from '../engine/backup-jobs.js';
import type { ExportLines } from '../engine/engine.js';
import type { Session } from '../engine/session.js';
import { type CutCursor, CutReader, type CutSelector } from './cut-reader.js';
import type { RestorePoint } from './discovery.js';
import { withRetries } from './restores.js';
import { ROOT_SHARD } from './types.js';

/** A file is in memory twice before it is written, and an isolate has 128 MB. */
const FILE_BYTES = 8 << 20;

export interface TablePoint extends Omit<RestorePoint, 'lineage'> {
  /** Set if the table is read from the PITR history inside the base of the cut. */
  readonly history?: { readonly second: number };
}

/** Calls `write` with the content of the export `id`, whose table has this UUID. */
export async function readExport<Result>(
  session: Session,
  id: string,
  uuid: string,
  { archive, cut, history }: TablePoint,
  write: (source: ExportSource) => Promise<Result>,
): Promise<Result> {
  let reader: CutReader | undefined;
  const select = async (selector?: CutSelector): Promise<CutReader> => {
    session.use(() => reader?.close());
    reader = undefined;
    reader = await withRetries(() => CutReader.open(session.module, archive, cut, selector));
    return reader;
  };

  /** The pieces of the shard at which a cursor starts. */
  async function* pieces(start: CutCursor) {
    for (let [cursor, number] = [start, 0]; cursor.done === start.done; number += 1) {
      const piece = (await withRetries(() => session.use(() => reader!.next(cursor))))!;
      cursor = piece.cursor;
      yield { ...piece, number };
    }
  }

  async function* chunks(lines: ExportLines): AsyncGenerator<Uint8Array, undefined> {
    for (let next: CutCursor = { done: 0, shard: ROOT_SHARD, step: 0 }; next.shard !== null;) {
      // All passes need the same pieces, although another base may be uploaded meanwhile.
      const position = cut.positions.find(({ shard }) => shard === next.shard);
      const start = { ...next, ...(position && { base: (await withRetries(() => archive.history(position))).baseName }) };
      do {
        for await (const { rows, number, isBase } of pieces(start)) if (!isBase) session.use(() => images.note(rows, number));
        for await (const { rows, number, cursor } of pieces(start)) {
          next = cursor;
          const chunk = session.use(() => images.write(lines, rows, number));
          if (chunk.length > 0) yield chunk;
        }
      } while (session.use(() => images.advance()));
    }
  }

  const images = session.use((engine) => engine.imageSelector());
  try {
    const table = (await select()).tables.find((own) => own.uuid === uuid && !own.isBackup)?.id;
    if (table === undefined) throw new Error('The archive does not have the table at the export time');
    const { definitions } = await select({ table, ...history });
    const lines = session.use((engine) => engine.startArchivedExport(id, definitions)!);
    const content = chunks(lines);
    return await write({
      lines,
      fileBytes: FILE_BYTES,
      nextPiece: async () => (await content.next()).value ?? new Uint8Array(0),
    });
  } catch (error) {
    throw await archive.explain(error);
  } finally {
    if (!session.hasFailed) {
      reader?.close();
      images.free();
    }
  }
}
