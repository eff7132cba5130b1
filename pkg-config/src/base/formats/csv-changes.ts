// Collects the cells of a CSV file that are not imported as they are written.
import { excerpt } from './visible.js';

const DESCRIPTIONS = {
  spaces: 'removed the spaces around',
  backslashes: 'removed the escaping backslashes from',
  json: 'decoded the JSON in',
  number: 'converted the number format of',
  placeholder: 'omitted the placeholder',
  rowNumber: 'skipped the row number',
  row: 'skipped the row',
} as const;

export type ChangeKind = keyof typeof DESCRIPTIONS;

/** The changes of one kind in one column, with the first as an example. */
export interface Change {
  readonly kind: ChangeKind;
  readonly column: string | undefined;
  readonly line: number;
  readonly text: string;
  count: number;
  /** What the example is imported as, unless that is obvious. */
  readonly result?: string | undefined;
}

export class ChangeTally {
  private readonly byKind = new Map<ChangeKind, Change>();

  constructor(private readonly column?: string) {}

  add(kind: ChangeKind, line: number, text: string): void {
    const change = this.byKind.get(kind);
    if (change === undefined) this.byKind.set(kind, { kind, column: this.column, line, text, count: 1 });
    else change.count += 1;
  }

  get all(): Change[] {
    return [...this.byKind.values()];
  }
}

/** One message for each kind, however many columns the file has. */
export function summarize(changes: readonly Change[]): (Change & { readonly reason: string })[] {
  const sorted = [...changes].sort((one, other) => one.line - other.line);
  return [...new Set(sorted.map(({ kind }) => kind))].map((kind) => {
    const group = sorted.filter((change) => change.kind === kind);
    const first = group[0]!;
    const more = group.reduce((sum, { count }) => sum + count, -1);
    const parts = [
      `${DESCRIPTIONS[kind]} '${excerpt(first.text)}'`,
      first.result !== undefined && `(to ${first.result})`,
      more > 0 && `and ${more.toLocaleString('en')} more`,
      first.column !== undefined && `in ${excerpt([...new Set(group.map(({ column }) => column))].join(', '), 200)}`,
    ];
    return { ...first, reason: parts.filter(Boolean).join(' ') };
  });
}
