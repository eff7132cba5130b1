// What an import would do, before it is done.
import { sampledAttributes } from '../../../data/kv.js';
import type { TableDescription } from '../../../data/table.js';
import { scanPage } from '../../../state/unmetered.js';
import { differing } from './differing.js';
import type { Entry } from './entry.js';
import { type Fate, fatesOf } from './fates.js';
import { type Choices, entriesOf, type Progress, type Survey, surveyOf } from './survey.js';

/** So many items are looked up in the table before they are put. */
const CHECKED = 1_000;
/** So many items of the table tell what its attributes are like. */
const SAMPLE = 200;

export interface Look {
  readonly survey: Survey;
  readonly choices: Choices;
  /** The first items, and what becomes of each. */
  readonly entries: readonly Entry[];
  readonly fates: readonly Fate[];
  readonly notes: readonly string[];
}

/** Looks through a file. */
export async function lookAt(table: TableDescription, file: Blob, choices: Choices, progress: Progress): Promise<Look> {
  const { items } = await scanPage(table, SAMPLE);
  const survey = await surveyOf(file, table, sampledAttributes(table, items), choices, progress);
  const entries: Entry[] = [];
  for await (const part of entriesOf(file, survey)) {
    entries.push(...part.entries.slice(0, CHECKED - entries.length));
    if (entries.length === CHECKED) break;
  }
  const notes = [...survey.notes, ...survey.changes, ...differing(entries, items)];
  return { survey, choices, entries, fates: await fatesOf(table, entries), notes };
}
