// The requests that the page has read from the region's request log.
import { batch, computed, effect, signal, untracked } from '@preact/signals';
import type { LoggedRequest, RequestLogPage } from 'snowglobe';
import type { Backend } from '../backend/backend.js';
import { amount } from '../data/words.js';
import { backend, keysWanted } from './connection.js';
import { sentenceOf } from './notices.js';
import { tables } from './tables.js';

const POLL_MS = 500;
const RETRY_MS = 2_000;
/** The same limits as the region's log has. */
const ENTRIES_MAX = 1_000;
const CHARACTERS_MAX = 1 << 20;

export interface Entry {
  readonly id: number;
  /** Undefined for a gap, which `text` describes. */
  readonly request?: LoggedRequest;
  /** What the filter searches, in lower case. */
  readonly text: string;
}

/** Newest first. */
export const entries = signal<readonly Entry[]>([]);
export const isPaused = signal(false);
/** True once the region has confirmed that it records. */
export const isRecording = signal(false);
export const problem = signal<string | undefined>(undefined);
let lastId = 0;
/** It outlasts a pause, so that the database reports the gap and repeats no request. */
let cursor: string | undefined;

/** Once the tables are listed, the endpoint has accepted the access key or needs none. */
const isReady = computed(() => tables.value !== undefined && keysWanted.value === undefined);

export function clear(): void {
  entries.value = [];
}

effect(() => {
  void backend.value;
  cursor = undefined;
  clear();
});

/** Keeps the log open and polls it, unless paused, until the returned function is called. It continues in a hidden tab, next to the application's. */
export function record(): () => void {
  return effect(() => {
    const region = backend.value;
    return region?.features.requestLog && isReady.value && !isPaused.value ? untracked(() => poll(region)) : undefined;
  });
}

function poll(region: Backend): () => void {
  let opened: string | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isStopped = false;
  // If this fails, the region closes the idle reader itself.
  const close = () => void (opened !== undefined && region.closeRequests(opened).catch(() => undefined));
  const read = async () => {
    try {
      const page = await region.requests(cursor);
      opened = page.cursor;
      if (isStopped) return close();
      cursor = page.cursor;
      batch(() => {
        append(page);
        isRecording.value = true;
        problem.value = undefined;
      });
    } catch (error) {
      if (isStopped) return;
      isRecording.value = false;
      problem.value = sentenceOf(error);
    }
    timer = setTimeout(read, isRecording.peek() ? POLL_MS : RETRY_MS);
  };
  void read();
  addEventListener('pagehide', close);
  return () => {
    isStopped = true;
    clearTimeout(timer);
    removeEventListener('pagehide', close);
    close();
    isRecording.value = false;
    problem.value = undefined;
  };
}

function append({ requests, dropped, isRestarted }: RequestLogPage): void {
  const added: Entry[] = requests.map((request) => ({ id: ++lastId, request, text: searchText(request) })).reverse();
  if (dropped > 0) added.push({ id: ++lastId, text: `${amount(dropped, 'request')} dropped: the log was full` });
  if (isRestarted) added.push({ id: ++lastId, text: 'Requests may be missing: recording was paused or interrupted' });
  if (added.length === 0) return;
  let characters = 0;
  // The extra entry is for the gap before a full page.
  entries.value = [...added, ...entries.peek()].slice(0, ENTRIES_MAX + 1).filter(({ request, text }, n) => {
    characters += text.length;
    return characters <= CHARACTERS_MAX && (n < ENTRIES_MAX || request === undefined);
  });
}

function searchText({ operation, tables, expressions, placeholders = {}, error }: LoggedRequest): string {
  const keys = tables.flatMap(({ keys }) =>
    keys.flatMap((key) => Object.entries(key).flatMap(([name, value]) => [name, ...Object.values(value)])),
  );
  const places = tables.flatMap(({ table, index }) => [table, index]);
  return [
    operation,
    ...places,
    ...keys,
    ...Object.values(expressions),
    ...Object.entries(placeholders).flat(),
    error?.name,
    error?.message,
  ]
    .join('\n')
    .toLowerCase();
}
