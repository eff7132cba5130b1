// Plots by the hour, as SVG.
import { html, type Markup } from './markup.js';
import { shownCount } from './numbers.js';
import { shownHour } from './report.js';

/** Numbers of each hour, and how they look. */
export interface Series {
  readonly name: string;
  /** The class that has its colour. */
  readonly look: 'read' | 'write' | 'served' | 'refused';
  readonly values: readonly number[];
  /** Levels that are drawn beside them, such as their capacity. */
  readonly levels?: readonly number[] | undefined;
}

const WIDTH = 480;
const HEIGHT = 170;
/** Where the plot itself begins and ends: around it are the numbers. */
const [LEFT, RIGHT, TOP, BOTTOM] = [46, 474, 10, 146];
const TICKS = 4;

/** The round number from which on a scale has room for a value. */
export function roundUp(value: number): number {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 4, 5, 8, 10].map((step) => step * power).find((end) => end >= value * 0.999) ?? value;
}

const y = (value: number, end: number): number => rounded(BOTTOM - (Math.min(value, end) / end) * (BOTTOM - TOP));
const x = (hour: number, hours: number): number => rounded(LEFT + (hour / hours) * (RIGHT - LEFT));
const rounded = (value: number): number => Math.round(value * 10) / 10;

function frame(label: string, hours: number, end: number, content: Markup[]): Markup {
  const levels = Array.from({ length: TICKS + 1 }, (_, at) => (end * at) / TICKS);
  const step = Math.max(1, Math.ceil(hours / 4));
  const clocks = Array.from({ length: Math.floor(hours / step) + 1 }, (_, at) => at * step);
  const anchor = (hour: number): string => (hour === 0 ? 'start' : hour === hours ? 'end' : 'middle');
  return html`<svg viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="${label}">
${levels.map((level) => html`<line class="grid" x1="${LEFT}" x2="${RIGHT}" y1="${y(level, end)}" y2="${y(level, end)}"/>`)}
${levels.filter((_, at) => at % 2 === 0).map((level) => html`<text x="${LEFT - 8}" y="${y(level, end) + 4}" text-anchor="end">${short(level)}</text>`)}
${clocks.map((hour) => html`<text x="${x(hour, hours)}" y="${HEIGHT - 6}" text-anchor="${anchor(hour)}">${clockOf(hour)}</text>`)}
${content}
</svg>`;
}

function clockOf(hour: number): string {
  return hour > 0 && hour % 24 === 0 ? '24:00' : shownHour(hour % 24);
}

function short(value: number): string {
  return value.toLocaleString('en', { notation: 'compact', maximumFractionDigits: 1 });
}

/** Bars on top of each other. */
export function stackedBars(label: string, series: readonly Series[], end: number): Markup {
  const hours = series[0]!.values.length;
  const width = rounded(Math.max(1, ((RIGHT - LEFT) / hours) * 0.8));
  const bars = Array.from({ length: hours }, (_, hour) => {
    let below = 0;
    const pieces = series.map(({ look, values }) => {
      const from = y(below, end);
      below += values[hour]!;
      const to = y(below, end);
      return html`<rect class="${look}" x="${x(hour + 0.1, hours)}" y="${to}" width="${width}" height="${rounded(from - to)}"/>`;
    });
    const said = series.map(({ name, values }) => `${shownCount(values[hour]!)} ${name}`).join(', ');
    return html`<g><title>${shownHour(hour)}: ${said}</title>${pieces}</g>`;
  });
  return frame(label, hours, end, bars);
}

/** A line for each series, in steps of an hour, and its levels as a dashed one. */
export function stepLines(label: string, series: readonly Series[], end: number): Markup {
  const hours = series[0]!.values.length;
  const steps = (values: readonly number[]): string =>
    values.map((value, hour) => `${x(hour, hours)},${y(value, end)} ${x(hour + 1, hours)},${y(value, end)}`).join(' ');
  const lines = series.map(({ look, values, levels }) => {
    const dashes = levels && html`<polyline class="level ${look}" points="${steps(levels)}"/>`;
    return html`<polygon class="area ${look}" points="${LEFT},${BOTTOM} ${steps(values)} ${RIGHT},${BOTTOM}"/>
<polyline class="line ${look}" points="${steps(values)}"/>${dashes}`;
  });
  const width = rounded((RIGHT - LEFT) / hours);
  const hints = Array.from({ length: hours }, (_, hour) => {
    const said = series.map(({ name, values }) => `${shownCount(values[hour]!)} ${name}`).join(', ');
    return html`<rect class="hint" x="${x(hour, hours)}" y="${TOP}" width="${width}" height="${BOTTOM - TOP}"><title>${shownHour(hour)}: ${said}</title></rect>`;
  });
  return frame(label, hours, end, [...lines, ...hints]);
}
