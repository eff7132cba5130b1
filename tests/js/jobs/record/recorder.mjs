// Collects what a host can observe of a database, and formats it phase by phase.

import { host } from '../../model/host.mjs';

const TIMES_SHOWN = 12;
const UNITS = { d: 86_400_000, h: 3_600_000, s: 1_000 };

/** The recorder of the scenario that is running. */
let current;
let isNested = false;

/** Runs code whose timers are not the package's. */
export function unrecorded(work) {
  isNested = true;
  try {
    return work();
  } finally {
    isNested = false;
  }
}

/** Wraps a global function, and each replacement that a simulated host installs later. */
function wrapGlobal(name, wrap) {
  let wrapped = wrap(globalThis[name]);
  Object.defineProperty(globalThis, name, { get: () => wrapped, set: (inner) => (wrapped = wrap(inner)) });
}

/** To be called before the package is imported. A timer of up to a millisecond only yields, and is not recorded. */
export function watchTimers() {
  wrapGlobal(
    'setTimeout',
    (set) => (call, ms) => (isNested || !current || !(ms > 1) ? set(call, ms) : current.setTimer(set, call, ms)),
  );
  wrapGlobal('clearTimeout', (clear) => (timer) => {
    current?.timers.delete(timer);
    clear(timer);
  });
}

/** Rounded, so that the latency of one more storage call seldom changes a line. */
const rounded = (value) => Number(value.toFixed(value < 10 ? 1 : 0));

export function duration(ms) {
  const [unit, size] = Object.entries(UNITS).find(([, size]) => ms >= size) ?? ['ms', 1];
  return `${rounded(ms / size)}${unit}`;
}

function counted(labels) {
  const counts = new Map();
  for (const label of labels) counts.set(label, (counts.get(label) ?? 0) + 1);
  return [...counts].map(([label, count]) => (count === 1 ? label : `${label} ×${count}`)).join(', ');
}

function listed(times) {
  const all = [...new Set(times.map((ms) => (ms < UNITS.h ? rounded(ms / 1_000) : duration(ms))))];
  return (all.length > TIMES_SHOWN ? [...all.slice(0, TIMES_SHOWN - 1), '…', all.at(-1)] : all).join(' ');
}

export class Recorder {
  lines = [];
  /** The pending timers. */
  timers = new Map();
  #fired = [];
  #notes = [];

  constructor() {
    current = this;
  }

  setTimer(set, call, ms) {
    const { timers } = this;
    const fire = () => {
      if (timers !== this.timers) return;
      this.timers.delete(timer);
      this.#fired.push(ms);
      call();
    };
    const timer = unrecorded(() => set(fire, ms));
    const state = { ms, due: host.elapsed + ms, hasRef: true };
    const setRef = (hasRef) => Object.assign(state, { hasRef }) && timer;
    this.timers.set(timer, state);
    return Object.assign(timer, { ref: () => setRef(true), unref: () => setRef(false) });
  }

  /** The pending timers end with their process. */
  dropTimers() {
    this.timers = new Map();
  }

  note(kind, label) {
    this.#notes.push({ kind, label, at: host.elapsed });
  }

  /** Records what happens during `work`, which may return an outcome. `alarms()` has the times of the stored alarms. */
  async phase(title, work, alarms) {
    const start = host.elapsed;
    this.#notes = [];
    this.#fired = [];
    const outcome = await work();
    this.lines.push(outcome === undefined ? title : `${title} → ${outcome}`);
    for (const kind of ['storage', 'bucket', 'alarm', 'event', 'log']) this.#addNotes(kind, start);
    this.#add('timers', counted(this.#fired.sort((a, b) => a - b).map(duration)));
    this.#add('pending', counted([...this.#pending(), ...alarms().map((time) => `alarm in ${duration(time - host.now)}`)]));
  }

  /** Labels that occur at the same times share a line. */
  #addNotes(kind, start) {
    const notes = this.#notes.filter((note) => note.kind === kind);
    const rows = new Map();
    for (const label of new Set(notes.map((note) => note.label))) {
      const times = notes.filter((note) => note.label === label).map(({ at }) => at - start);
      rows.set(listed(times), [...(rows.get(listed(times)) ?? []), ...times.map(() => label)]);
    }
    for (const [times, labels] of rows) this.#add(kind, `at ${times}: ${counted(labels.sort())}`);
  }

  /** Without the timers that have ended with their request or object. */
  #pending() {
    return [...this.timers]
      .flatMap(([{ owner }, state]) => (state.due >= host.elapsed && owner?.isAlive !== false ? [state] : []))
      .sort((a, b) => a.ms - b.ms)
      .map(({ ms, hasRef }) => `${duration(ms)}${hasRef ? ' (ref)' : ''}`);
  }

  #add(kind, text) {
    if (text !== '') this.lines.push(`    ${kind.padEnd(8)}${text}`);
  }
}
