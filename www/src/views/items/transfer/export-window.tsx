// Asks how items are to be written, and shows the first of them so.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { Item } from '../../../backend/backend.js';
import type { TableDescription } from '../../../data/table.js';
import { amount, count } from '../../../data/words.js';
import { Dialog } from '../../../parts/dialog.js';
import { Segments } from '../../../parts/segments.js';
import { copy } from '../../../state/copy.js';
import { sentenceOf, tell } from '../../../state/notices.js';
import type { Source } from './export.js';
import { ENDINGS, FORMATS, type Format, writerOf } from './writers.js';
import './transfer.css';

const PREVIEWED = 8;
const LETTERS = 4_000;

interface ExportWindowProps {
  readonly table: TableDescription;
  readonly items: readonly Item[];
  readonly source: Source | undefined;
  readonly onClose: () => void;
}

export function ExportWindow({ table, items, source, onClose }: ExportWindowProps) {
  const [format, setFormat] = useState<Format>('json');
  const [written, setWritten] = useState<number>();
  const [problem, setProblem] = useState<string>();
  const isStopped = useRef(false);
  useEffect(() => {
    return () => {
      isStopped.current = true;
    };
  }, []);
  const preview = useMemo(() => {
    const writer = writerOf(format, table);
    writer.add(items.slice(0, PREVIEWED));
    return writer.end().join('').replace('\uFEFF', '').slice(0, LETTERS);
  }, [format]);

  /** Writes all items and gives the text to `take`, unless somebody stops it. `what` says what is in it. */
  const write = async (take: (parts: readonly string[], what: string) => boolean | Promise<boolean>) => {
    isStopped.current = false;
    setProblem(undefined);
    try {
      const writer = writerOf(format, table);
      let sum = 0;
      for await (const page of source?.() ?? [items]) {
        writer.add(page);
        sum += page.length;
        setWritten(sum);
        if (isStopped.current) return;
      }
      const what = `${amount(sum, 'item')} of ${table.TableName} as ${FORMATS[format]}`;
      if (await take(writer.end(), what)) onClose();
    } catch (error) {
      setProblem(sentenceOf(error));
    } finally {
      setWritten(undefined);
    }
  };
  const download = (parts: readonly string[], what: string) => {
    save(`${table.TableName}.${ENDINGS[format]}`, parts);
    tell({ kind: 'done', text: `Exported ${what}` });
    return true;
  };
  const copyAll = (parts: readonly string[], what: string) => copy(parts.join('').replace('\uFEFF', ''), what);
  const what = source === undefined ? amount(items.length, 'item') : 'results';
  return (
    <Dialog title={`Export ${what} from ${table.TableName}`} isWide={true} onClose={onClose}>
      <div class="sheet">
        <Segments label="Format" choices={FORMATS} chosen={format} onChoose={setFormat} />
        <textarea class="transfer-text" readOnly={true} aria-label="Preview" value={preview} />
        {problem !== undefined && (
          <p class="problem" role="alert">
            {problem}
          </p>
        )}
        <div class="row">
          <small aria-live="polite">
            {written === undefined ? hintOf(format) : written === 0 ? 'Reading…' : `${count(written)} written…`}
          </small>
          {written !== undefined && (
            <button
              type="button"
              class="end"
              onClick={() => {
                isStopped.current = true;
              }}
            >
              Stop
            </button>
          )}
          {written === undefined && (
            <>
              <button type="button" class="end" onClick={() => void write(copyAll)}>
                Copy
              </button>
              <button type="button" class="main" onClick={() => void write(download)}>
                Download
              </button>
            </>
          )}
        </div>
      </div>
    </Dialog>
  );
}

function hintOf(format: Format): string {
  if (format === 'csv') return 'Strings that a spreadsheet would evaluate or round are quoted. Import removes the quotes.';
  return format === 'typed' ? 'The format of DynamoDB’s S3 export and import' : 'Preview of the first items';
}

function save(name: string, parts: readonly string[]): void {
  const link = document.createElement('a');
  link.download = name;
  link.href = URL.createObjectURL(new Blob(parts as string[]));
  link.click();
  // The browser reads it while it saves.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
