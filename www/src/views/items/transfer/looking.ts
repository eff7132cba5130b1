// What an import would do, before it is done.
import type { DecimalSeparator } from '../../../data/item-files.js';
import type { TableDescription } from '../../../data/table.js';
import { scanPage } from '../../../state/unmetered.js';
import { Attributes } from '../attributes.js';
import { differing } from './differing.js';
import type { Entry } from './entry.js';
import { type Fate, fatesOf } from './fates.js';
import { entriesOf, type Progress, type Survey, surveyOf } from './survey.js';

/** So many items are looked up in the table before they are put. */
const CHECKED = 1_000;
/** So many items of the table tell what its attributes are like. */
const SAMPLE = 200;

export interface Look {
  readonly survey: Survey;
  /** The sign before decimals that the first items were read with, where the file does not tell it. */
  readonly decimal: DecimalSeparator | undefined;
  /** The first items, and what becomes of each. */
  readonly entries: readonly Entry[];
  readonly fates: readonly Fate[];
  readonly notes: readonly string[];
}

/** Looks through a file. `said` is the sign before decimals that a person has chosen. */
export async function lookAt(
  table: TableDescription,
  file: Blob,
  said: DecimalSeparator | undefined,
  progress: Progress,
): Promise<Look> {
  const { items } = await scanPage(table, SAMPLE);
  const attributes = new Attributes(table);
  attributes.learn(items);
  const survey = await surveyOf(file, table, attributes.names, progress);
  const decimal = said ?? (survey.doubt === undefined ? undefined : '.');
  const entries: Entry[] = [];
  for await (const part of entriesOf(file, survey, decimal)) {
    entries.push(...part.entries.slice(0, CHECKED - entries.length));
    if (entries.length === CHECKED) break;
  }
  const notes = [...survey.notes, ...survey.changes(decimal), ...differing(entries, items)];
  return { survey, decimal, entries, fates: await fatesOf(table, entries), notes };
}
