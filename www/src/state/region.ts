// The region that the page shows: what it is now, and what it was in the last two minutes. Nothing is asked while the page is hidden.
import { batch, effect, signal, untracked } from '@preact/signals';
import type { Backend } from '../backend/backend.js';
import type { ClusterStorage, ClusterView } from '../backend/cluster.js';
import { backend } from './connection.js';
import { type Frame, History } from './history.js';
import { isHidden } from './visibility.js';

/** The region as it is now; undefined until it has told. */
export const frame = signal<Frame | undefined>(undefined);
/** Grows with each view: for what moves, and is drawn from `history()`. */
export const views = signal(0);
/** Grows a few times a second while something is new: for what is read. */
export const news = signal(0);
/** Whether the page may cause faults and change the network. */
export const mayControl = signal(false);
/** Whether the region enforces capacity; undefined until it has told. */
export const isThrottling = signal<boolean | undefined>(undefined);
/** Whether everything is saved; undefined for a region in memory. */
export const storage = signal<ClusterStorage | undefined>(undefined);
/** Why nothing is heard of the region. */
export const silence = signal<string | undefined>(undefined);

/** Nobody reads numbers that change faster. */
const READ_MS = 250;
let timer: ReturnType<typeof setTimeout> | undefined;

let past = new History();
/** The region's time is the page's own clock and this. */
let ahead = 0;

/** What the page has seen of the region. */
export function history(): History {
  return past;
}

/** The region's time: milliseconds since 1970. */
export function regionTime(): number {
  return performance.now() + ahead;
}

effect(() => {
  const region = backend.value;
  untracked(() => {
    past = new History();
    ahead = Date.now() - performance.now();
    frame.value = undefined;
    storage.value = undefined;
    silence.value = undefined;
    mayControl.value = false;
    isThrottling.value = undefined;
    views.value += 1;
  });
  if (region === undefined) return;
  return effect(() => (isHidden.value ? undefined : untracked(() => follow(region))));
});

function follow(region: Backend): () => void {
  let isFirst = true;
  return region.watch({
    onView: (view) => {
      take(view, isFirst);
      isFirst = false;
    },
    onTrouble: (reason) => {
      silence.value = reason;
      isFirst = true;
    },
  });
}

function take(view: ClusterView, isFirst: boolean): void {
  // The view that came fastest says best what the time is there.
  const reading = view.now - performance.now();
  ahead = isFirst || Math.abs(reading - ahead) > 500 ? reading : Math.max(ahead, reading);
  past.add(isFirst ? { ...view, events: unheard(view) } : view);
  batch(() => {
    if (view.control !== undefined) mayControl.value = view.control;
    if (view.throttling !== undefined) isThrottling.value = view.throttling;
    if (view.storage !== undefined) storage.value = view.storage;
    silence.value = undefined;
    views.value += 1;
    if (isFirst || view.events.some(({ event }) => event !== 'staleRead')) tellReaders();
    else timer ??= setTimeout(tellReaders, READ_MS);
  });
}

function tellReaders(): void {
  clearTimeout(timer);
  timer = undefined;
  batch(() => {
    frame.value = past.frames.at(-1);
    news.value += 1;
  });
}

/** Resolves once `isSo`, which is looked at with each view of the region; at the latest after some seconds. */
export function until(isSo: () => boolean, patienceMs = 5_000): Promise<boolean> {
  return new Promise((resolve) => {
    let end = () => {};
    const timer = setTimeout(() => finish(false), patienceMs);
    const finish = (answer: boolean) => {
      clearTimeout(timer);
      // An effect cannot be ended while it runs for the first time.
      queueMicrotask(() => end());
      resolve(answer);
    };
    end = effect(() => {
      void views.value;
      if (isSo()) untracked(() => finish(true));
    });
  });
}

/** A first view tells again what happened before. Some of that is known where the page was hidden for a while. */
function unheard({ events }: ClusterView): ClusterView['events'] {
  const last = past.events.at(-1);
  if (last === undefined) return events;
  const known = events.findLastIndex((event) => JSON.stringify(event) === JSON.stringify(last));
  return known >= 0 ? events.slice(known + 1) : events.filter(({ at }) => at > last.at);
}
