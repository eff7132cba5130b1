// Selects a position by time in a log whose clock may have been set back. Each backward step starts an era, within which times ascend.
// docs/internals/time.md has the rules, which src/runs/eras.rs applies to PITR history.

import type { Ambiguity } from '../../base/restore-point.js';
import { ignoreDamage } from './errors.js';
import { type ClockStep, timeAt } from './headers.js';
import type { Point, Timeline } from './timeline.js';

/** An overlap up to this length is clock skew, and the later era counts. */
const OVERLAP_MS = 1000;
/** An era may have lasted beyond its last commit: for this share of the step, up to a day. */
const GRACE_SHARE = 0.1;
const GRACE_MS_MAX = 86_400_000;

/** How to read a time that the clock has shown more than once. */
export interface TimeRule {
  /** Counted from 1. */
  readonly occurrence?: number | undefined;
  /** For retention: selects the earliest position that any time up to this one needs. */
  readonly retainsUntil?: number;
}

export interface Located {
  readonly point: Point | undefined;
  /** If set, the point is that of the last occurrence. */
  readonly ambiguity?: Ambiguity;
}

/** An era that has begun by the requested time, and its last commit up to then. */
interface Candidate {
  readonly start: number;
  readonly end: ClockStep | undefined;
  readonly point: Point;
  readonly commit: number;
}

const timeOf = ({ header, group }: Point): number => timeAt(header, group);

/** The last batch up to `time`, from the log value `floor` on. */
export async function locate(timeline: Timeline, time: number, floor: number, rule: TimeRule): Promise<Located> {
  const steps = Number.isFinite(time) ? await timeline.steps(floor) : [];
  const inEra = (era: number, until: number) => timeline.at(until, floor, steps[era - 1], steps[era]);
  if (steps.length === 0) return { point: await inEra(0, time) };
  if (rule.retainsUntil !== undefined) {
    for (const [era, step] of steps.entries()) {
      // Commits with a future date expire with the step that follows them.
      const last = await inEra(era, rule.retainsUntil);
      if (step.to >= time || (last !== undefined && timeOf(last) >= time)) return { point: await inEra(era, time) };
    }
    return { point: await inEra(steps.length, time) };
  }
  const first = await timeline.start(floor).catch(ignoreDamage);
  const begun: Candidate[] = [];
  for (const [era, start] of [first === undefined ? 0 : timeOf(first), ...steps.map(({ to }) => to)].entries()) {
    const end = steps[era];
    const hasEnded = end !== undefined && time > end.from + Math.min((end.from - end.to) * GRACE_SHARE, GRACE_MS_MAX);
    const point = start > time || hasEnded ? undefined : await inEra(era, time);
    if (point !== undefined) begun.push({ start, end, point, commit: timeOf(point) });
  }
  const shown = begun.filter(({ end }, at) => begun.slice(at + 1).every(({ commit }) => commit <= end!.from));
  if (rule.occurrence !== undefined) return { point: shown.slice(0, rule.occurrence).at(-1)?.point };
  return likeliest(shown, ({ end }) => steps.slice(end ? steps.indexOf(end) : steps.length).filter(({ to }) => to <= time));
}

/** An era that has no commit since another one began has skipped the time. */
function likeliest(shown: readonly Candidate[], stepsAfter: (era: Candidate) => ClockStep[]): Located {
  const likely: Candidate[] = [];
  for (const era of shown) {
    const isSuperseded = stepsAfter(era).some(({ to }) => era.commit <= to + OVERLAP_MS);
    if (!isSuperseded && likely.every(({ start }) => start <= era.commit)) likely.push(era);
  }
  const point = likely.at(-1)?.point;
  if (likely.length < 2) return { point };
  const { from, to } = stepsAfter(likely[0]!)[0]!;
  return { point, ambiguity: [from, to, shown.indexOf(likely[0]!) + 1, shown.indexOf(likely.at(-1)!) + 1] };
}
