// Prints results as Markdown tables. It also appends each to the file `BENCH_TABLES`, from which manual/page.mjs takes its figures.

import { appendFileSync } from 'node:fs';

function markdown(rows) {
  const widths = rows[0].map((_, column) => Math.max(...rows.map((row) => row[column].length)));
  const pad = (cell, column) => (column === 0 ? cell.padEnd(widths[0]) : cell.padStart(widths[column]));
  const [header, ...body] = rows.map((row) => `| ${row.map(pad).join(' | ')} |`);
  const rule = `|${widths.map((width, column) => '-'.repeat(width + 1) + (column === 0 ? '-' : ':')).join('|')}|`;
  return [header, rule, ...body].join('\n');
}

/** `rows` starts with the header. All columns but the first are right-aligned. */
export function printTable(title, rows) {
  console.log(`\n${title}\n\n${markdown(rows)}`);
  if (process.env.BENCH_TABLES) appendFileSync(process.env.BENCH_TABLES, `${JSON.stringify([title, rows])}\n`);
}

/** Two significant digits, or three from 100 on. */
export function duration(microseconds) {
  const [unit, size] = microseconds >= 1e6 ? ['s', 1e6] : microseconds >= 1e3 ? ['ms', 1e3] : ['µs', 1];
  const value = microseconds / size;
  return `${value.toFixed(value < 10 ? 1 : 0)} ${unit}`;
}

export const ratio = (value) => `${value.toFixed(value < 10 ? 2 : 0)}×`;

/** The cells for a median and a best time. `scale` converts them to microseconds. */
export const timeCells = ({ median, best }, scale = 1) => [duration(median * scale), duration(best * scale)];

export function printTarget(isMet, description) {
  console.log(`  ${isMet ? 'met   ' : 'MISSED'}  ${description}`);
}

/** The results of `measure`: a row for each subject, `baseline` first, and a column for each operation, with the median and its ratio. */
export function printComparison(title, results, operations, baseline, targets = {}) {
  const ratioOf = (name, operation) => results[name]?.[operation]?.median / results[baseline]?.[operation]?.median;
  const cell = (name, operation) => {
    const figure = results[name][operation];
    if (figure === undefined) return '';
    const times = ratioOf(name, operation);
    return duration(figure.median) + (name === baseline || Number.isNaN(times) ? '' : ` (${ratio(times)})`);
  };
  const names = Object.keys(results).sort((a, b) => (b === baseline) - (a === baseline));
  const rows = names.map((name) => [name, ...operations.map((operation) => cell(name, operation))]);
  printTable(title, [['', ...operations], ...rows]);
  for (const [operation, { subject, limit }] of Object.entries(targets)) {
    const times = ratioOf(subject, operation);
    if (Number.isNaN(times)) continue;
    const best = duration(results[subject][operation].best);
    printTarget(times <= limit, `${operation}: ${ratio(times)} ${baseline}, target ${limit}×; best round ${best}`);
  }
}
