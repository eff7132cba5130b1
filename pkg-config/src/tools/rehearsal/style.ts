// How the report's page looks. It has its own colours for light and for dark.
import { Markup } from './markup.js';

export const style = new Markup(`
:root {
  color-scheme: light dark;
  --bg: light-dark(#f1f4f4, #0b1115);
  --surface: light-dark(#fff, #11191e);
  --sunk: light-dark(#e7ecec, #1c2930);
  --line: light-dark(#dae1e2, #1f2c34);
  --text: light-dark(#14222a, #e6eef1);
  --muted: light-dark(#45565f, #a6b6be);
  --ice: light-dark(#12709d, #8dd3f6);
  --lamp: light-dark(#b86f00, #ffc35c);
  --leaf: light-dark(#16705c, #7ed9c1);
  --coral: light-dark(#b63a22, #ff9c86);
  font: 15px/1.5 system-ui, sans-serif;
}
body { margin: 0 auto; padding: 40px 24px; max-width: 1720px; background: var(--bg); color: var(--text); }
header { max-width: 760px; margin-bottom: 32px; }
h1 { margin: 0 0 8px; font-size: 30px; line-height: 1.2; font-weight: 650; letter-spacing: -.02em; text-wrap: balance; overflow-wrap: anywhere; }
h2, h3, p, ul, ol { margin: 0; }
header p, footer, small, .note, .legend { color: var(--muted); }
main { display: grid; max-width: calc(var(--designs) * 620px); grid-template-columns: repeat(auto-fit, minmax(min(100%, 360px), 1fr)); gap: 0 20px; }
article { display: grid; grid-row: span 5; grid-template-rows: subgrid; min-width: 0; margin-bottom: 20px; background: var(--surface); border: 1px solid var(--line); border-radius: 12px; }
@media (min-width: 900px) {
  article:only-child { grid-template: auto / 1fr 1fr; grid-row: auto; }
  main:has(> article:only-child) { max-width: 1100px; }
  article:only-child .sum { grid-column: 1 / -1; }
  article:only-child section:nth-child(odd):not(.sum) { border-left: 1px solid var(--line); }
}
section { container-type: inline-size; min-width: 0; padding: 20px 24px; border-top: 1px solid var(--line); }
section:first-child { border: 0; }
h2 { font-size: 17px; font-weight: 600; overflow-wrap: anywhere; }
h3 { font-size: 14px; font-weight: 600; overflow-wrap: anywhere; }
.cost { color: var(--muted); }
.cost strong { color: var(--text); font-size: 34px; line-height: 1.3; font-weight: 650; letter-spacing: -.02em; font-variant-numeric: tabular-nums; }
.good, .bad { font-weight: 550; }
.good { color: var(--leaf); }
.bad { color: var(--coral); }
small { display: block; font-size: 13px; overflow-wrap: anywhere; }
.note, .legend { font-size: 13px; overflow-wrap: anywhere; }
.legend { display: flex; gap: 16px; }
.legend i { display: inline-block; width: 10px; height: 10px; margin-right: 6px; border-radius: 2px; background: currentcolor; }
.legend i.dashes { height: 0; width: 14px; border-radius: 0; border-top: 2px dashed var(--muted); background: none; vertical-align: 4px; }
svg { display: block; width: 100%; margin: 8px 0 12px; }
svg text { fill: var(--muted); font-size: 12px; font-variant-numeric: tabular-nums; }
@container (max-width: 400px) { svg text { font-size: 16px; } }
svg ~ h3 { margin-top: 20px; }
.grid { stroke: var(--line); }
.served, .read { color: var(--ice); }
.write { color: var(--lamp); }
.refused { color: var(--coral); }
rect { fill: currentcolor; }
rect.hint { fill: transparent; }
.line { fill: none; stroke: currentcolor; stroke-width: 2; stroke-linejoin: round; }
.area { fill: currentcolor; opacity: .14; }
.level { fill: none; stroke: currentcolor; stroke-width: 1.5; stroke-dasharray: 5 4; }
ul, ol { padding: 0; list-style: none; }
li { margin-top: 8px; overflow-wrap: anywhere; }
.keys li { display: grid; grid-template-columns: 1fr auto; gap: 2px 12px; margin-top: 12px; }
.keys b { font-weight: 550; overflow-wrap: anywhere; }
.keys span { font-variant-numeric: tabular-nums; }
.keys small, .meter { grid-column: 1 / -1; }
.hot span { color: var(--coral); font-weight: 600; }
.meter { height: 6px; border-radius: 3px; background: var(--sunk); overflow: hidden; }
.meter div { height: 100%; min-width: 2px; background: var(--ice); }
.hot .meter div { background: var(--coral); }
table { width: 100%; margin-top: 4px; border-collapse: collapse; }
td { padding: 8px 0; border-top: 1px solid var(--line); vertical-align: top; overflow-wrap: anywhere; }
tr:first-child td { border: 0; }
td + td { padding-left: 16px; text-align: right; font-variant-numeric: tabular-nums; white-space: nowrap; }
.total { font-weight: 650; }
footer { margin-top: 8px; font-size: 13px; }
footer h3 { margin-top: 12px; color: var(--text); }
footer ul { padding-left: 18px; list-style: disc; }
footer li { margin-top: 2px; }
@media (max-width: 480px) { body { padding: 24px 12px; } section { padding: 16px; } }
@media print { body { padding: 0; } article { break-inside: avoid; } }
`);
