import { useEffect, useState } from 'preact/hooks';
import type { HeatMinute } from '../../backend/metrics.js';
import { backend } from '../../state/connection.js';
import { sentenceOf } from '../../state/notices.js';
import { frame, regionTime } from '../../state/region.js';
import { MINUTE_MS, type PlotKind, plotsOf, readPlot, type Values } from './plots.js';
import { type Scope, textOf } from './scope.js';

export interface Numbers {
  /** When the first minute began. */
  readonly first: number;
  /** Each plot, with the values of its lines. */
  readonly plots: readonly { readonly kind: PlotKind; readonly lines: readonly Values[] }[];
  readonly heat: readonly HeatMinute[];
}

/** The present minute goes on, so its numbers grow. */
const EVERY_MS = 5_000;

/** Reads what was measured in the last minutes, again and again while the page is looked at. */
export function useMeasured(scope: Scope, minutes: number) {
  const [numbers, setNumbers] = useState<Numbers | undefined>(undefined);
  const [problem, setProblem] = useState<string | undefined>(undefined);
  const [turn, setTurn] = useState(0);
  const region = backend.value;
  const isKnown = frame.value !== undefined;
  useEffect(() => {
    if (region === undefined || !isKnown) return;
    let isOver = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const read = async () => {
      const first = (Math.floor(regionTime() / MINUTE_MS) - minutes + 1) * MINUTE_MS;
      const { table, index } = scope;
      const kinds = plotsOf(scope, frame.peek()?.partitions ?? []);
      try {
        const [plots, heat] = await Promise.all([
          Promise.all(kinds.map(async (kind) => ({ kind, lines: await readPlot(region, kind, scope, first, minutes) }))),
          table === undefined
            ? []
            : (region.measured('heat', { table, ...(index !== undefined && { index }), minutes }) as Promise<HeatMinute[]>),
        ]);
        if (isOver) return;
        setNumbers({ first, plots, heat });
        setProblem(undefined);
        setTurn((before) => before + 1);
      } catch (error) {
        if (!isOver) setProblem(sentenceOf(error));
      }
    };
    const readOn = async () => {
      if (!document.hidden) await read();
      if (!isOver) timer = setTimeout(() => void readOn(), EVERY_MS);
    };
    void readOn();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [region, isKnown, textOf(scope), minutes]);
  return { numbers, problem, turn };
}
