// What a time to live in one attribute means for the items of a table.
import { useComputed } from '@preact/signals';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { AttributeValue, Item } from '../../../backend/backend.js';
import { keyOf, type TableDescription, valueIn } from '../../../data/table.js';
import { polls } from '../../../state/follow.js';
import { sentenceOf } from '../../../state/notices.js';
import { frame, regionTime, silence } from '../../../state/region.js';
import { tableNamed } from '../../../state/tables.js';
import { isMetered, supports } from '../../../state/target.js';
import { scanKeys } from '../../../state/unmetered.js';
import { isHidden } from '../../../state/visibility.js';
import { versionOf } from '../../items/ask/follow.js';

/** Why an item expires, or does not. */
export type Fate = 'later' | 'due' | 'none' | 'text' | 'milliseconds' | 'old';

export interface Expiring {
  readonly key: Item;
  /** In milliseconds since 1970. */
  readonly at: number;
}

export interface Survey {
  readonly read: number;
  readonly isWhole: boolean;
  readonly fates: Readonly<Record<Fate, number>>;
  /** The items that expire next, the first one first. */
  readonly next: readonly Expiring[];
}

interface Outcome {
  readonly survey?: Survey;
  readonly problem?: string;
}

const SHOWN = 12;
export const ITEMS_MAX = 50_000;
/** As seconds, this is after the year 5000: somebody has counted milliseconds. */
const MILLISECONDS_FROM = 1e11;
/** DynamoDB leaves alone what expired longer ago, in seconds. */
const TOO_OLD = 5 * 365 * 24 * 60 * 60;

/** The attribute name changes with each keystroke. */
const DEBOUNCE_MS = 250;
/** The shortest pause between scans. After a slow one, the pause is a multiple of its duration. */
const PAUSE_MS = 1_000;
const PAUSE_FACTOR = 10;
/** A polled database does not report its writes. A larger table is scanned again only when its size changes. */
const POLLED_ITEMS_MAX = 5_000;

/** Scans a table for the effect of a TTL attribute, unless that is empty, and keeps the result current. A metered endpoint is scanned only by `refresh()`. */
export function useSurvey(table: TableDescription, attribute: string) {
  const [result, setResult] = useState<Outcome & { readonly attribute: string }>();
  const [refreshes, setRefreshes] = useState(0);
  const isRequested = useRef(false);
  // Expiration depends on the region's clock, which arrives with its first view.
  const hasClock = useComputed(() => !supports('cluster') || frame.value !== undefined || silence.value !== undefined).value;
  useEffect(() => {
    if (!hasClock || attribute === '' || (isMetered() && !isRequested.current)) return;
    isRequested.current = false;
    const controller = new AbortController();
    const { signal } = controller;
    const report = (outcome: Outcome) => !signal.aborted && setResult({ attribute, ...outcome });
    const timer = setTimeout(() => void follow(table, attribute, signal, report), DEBOUNCE_MS);
    return () => {
      clearTimeout(timer);
      controller.abort();
    };
  }, [table.TableName, attribute, refreshes, hasClock]);
  const { survey, problem } = result?.attribute === attribute ? result : {};
  const refresh = () => {
    isRequested.current = true;
    setRefreshes(refreshes + 1);
  };
  return { survey, problem, refresh };
}

/** Scans again whenever the table has changed, or its next item has expired. Only the first scan reports its progress. */
async function follow(table: TableDescription, attribute: string, signal: AbortSignal, report: (outcome: Outcome) => void) {
  const version = () => `${versionOf(table.TableName)} ${table.ItemCount <= POLLED_ITEMS_MAX && polls.value}`;
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    const [scanned, started] = [version(), performance.now()];
    let outcome: Outcome = {};
    await scan(tableNamed(table.TableName) ?? table, attribute, signal, (survey) => {
      outcome = { survey };
      if (isFirst) report(outcome);
    }).catch((error: unknown) => {
      outcome = { problem: sentenceOf(error) };
    });
    report(outcome);
    if (isMetered()) return;
    const earliest = performance.now() + (performance.now() - started) * PAUSE_FACTOR;
    const { survey } = outcome;
    const isStale = () => survey === undefined || version() !== scanned || regionTime() >= (survey.next[0]?.at ?? Infinity);
    do {
      await new Promise((done) => setTimeout(done, PAUSE_MS));
      // The times that remain are drawn again.
      report(outcome);
    } while (!signal.aborted && (isHidden.value || performance.now() < earliest || !isStale()));
  }
}

/** Reports the totals after each page. */
async function scan(
  table: TableDescription,
  attribute: string,
  signal: AbortSignal,
  report: (survey: Survey) => void,
): Promise<void> {
  const now = regionTime() / 1_000;
  const fates: Record<Fate, number> = { later: 0, due: 0, none: 0, text: 0, milliseconds: 0, old: 0 };
  let next: readonly Expiring[] = [];
  let read = 0;
  for await (const { items, isLast } of scanKeys(table, [attribute], ITEMS_MAX)) {
    if (signal.aborted) return;
    const found: Expiring[] = [];
    for (const item of items) {
      const value = valueIn(item, attribute);
      const fate = fateOf(value, now);
      fates[fate] += 1;
      if (fate === 'later') found.push({ key: keyOf(table, item), at: Number(value?.['N']) * 1_000 });
    }
    next = [...next, ...found].sort((a, b) => a.at - b.at).slice(0, SHOWN);
    read += items.length;
    report({ read, isWhole: isLast, fates: { ...fates }, next });
  }
}

function fateOf(value: AttributeValue | undefined, now: number): Fate {
  if (value === undefined) return 'none';
  if (value['N'] === undefined) return 'text';
  const at = Number(value['N']);
  if (at >= MILLISECONDS_FROM) return 'milliseconds';
  if (at > now) return 'later';
  return at < now - TOO_OLD ? 'old' : 'due';
}
