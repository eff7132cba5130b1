// The report as a page by itself: one column for each design, and the same scales in all of them.

import { HOUR_SECONDS } from './load.js';
import { html, type Markup } from './markup.js';
import { shownCount, shownMoney, shownShare, sum } from './numbers.js';
import { roundUp, type Series, stackedBars, stepLines } from './plots.js';
import {
  type DesignReport,
  hoursWith,
  meaningOf,
  notPricedIn,
  type PlaceReport,
  type RehearsalReport,
  shownGrowth,
  shownHour,
  shownHours,
  shownLoad,
  shownPrices,
  shownQuantity,
  shownSplits,
} from './report.js';
import { style } from './style.js';

/** More keys than that say no more. */
const KEYS_SHOWN = 5;

const perSecond = (counts: readonly number[]): number[] => counts.map((count) => count / HOUR_SECONDS);

/** Spans of hours that no line break parts. */
const spans = (hours: readonly number[]): string => shownHours(hours).replaceAll('-', '\u2011');

/** The scales that all designs share. */
interface Scales {
  readonly requests: number;
  readonly units: ReadonlyMap<string, number>;
}

export function reportPage(report: RehearsalReport): string {
  const { designs, prices } = report;
  const scales = scalesOf(designs);
  const page = html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Rehearsal: ${designs.map(({ name }) => name).join(', ')}</title>
<style>${style}</style>
</head>
<body>
<header>
<h1>${headline(designs)}</h1>
<p>${shownLoad(report)}</p>
</header>
<main style="--designs: ${designs.length}">
${designs.map((design) => column(design, scales))}
</main>
<footer>
<p>${shownPrices(prices)}</p>
<h3>Not priced</h3>
<ul>${notPricedIn(report).map((text) => html`<li>${text}</li>`)}</ul>
</footer>
</body>
</html>
`;
  return page.text;
}

/** What the comparison comes to. */
function headline(designs: readonly DesignReport[]): string {
  const [first] = designs;
  if (designs.length === 1) return `This load costs ${shownMoney(first!.bill.month)} a month`;
  const served = designs.filter(({ refused }) => sum(refused) === 0);
  const [cheapest] = (served.length > 0 ? served : [...designs]).toSorted((a, b) => a.bill.month - b.bill.month);
  const cost = `${shownMoney(cheapest!.bill.month)} a month`;
  if (served.length === 0) return `Every design throttles requests. The cheapest is “${cheapest!.name}”: ${cost}`;
  if (served.length === designs.length) return `“${cheapest!.name}” costs least: ${cost}`;
  if (served.length === 1) return `Only “${cheapest!.name}” serves every request, for ${cost}`;
  return `“${cheapest!.name}” is the cheapest that serves every request: ${cost}`;
}

function scalesOf(designs: readonly DesignReport[]): Scales {
  const units = new Map<string, number>();
  for (const { place, reads, writes, provisioned } of designs.flatMap(({ places }) => places)) {
    const most = Math.max(
      ...perSecond(reads),
      ...perSecond(writes),
      ...(provisioned?.reads ?? []),
      ...(provisioned?.writes ?? []),
    );
    units.set(place, Math.max(units.get(place) ?? 0, roundUp(most)));
  }
  const requests = Math.max(...designs.flatMap((design) => perSecond(design.requests)));
  return { requests: roundUp(requests), units };
}

function column(design: DesignReport, scales: Scales): Markup {
  const { name, requests, refused, places, bill } = design;
  const isThrottled = sum(refused) > 0;
  const served: Series[] = [
    { name: 'served', look: 'served', values: perSecond(requests.map((count, hour) => count - refused[hour]!)) },
    { name: 'throttled', look: 'refused', values: perSecond(refused) },
  ];
  return html`<article>
<section class="sum">
<h2>${name}</h2>
<p class="cost"><strong>${shownMoney(bill.month)}</strong> a month</p>
<p class="${isThrottled ? 'bad' : 'good'}">${isThrottled ? `${shownShare(sum(refused) / sum(requests))} of the requests are throttled` : 'Every request is served'}</p>
</section>
<section>
<h3>Requests a second</h3>
${legend(isThrottled ? served : served.slice(0, 1))}
${stackedBars(`Requests a second to ${name}, by hour`, served, scales.requests)}
${reasons(design)}
</section>
<section>
<h3>Busiest keys</h3>
${keys(design)}
</section>
<section>
${places.filter(({ reads, writes }) => sum(reads) + sum(writes) > 0).map((place) => units(place, scales))}
${splits(design)}
</section>
<section>
<h3>Bill for the first month</h3>
${charges(design)}
</section>
</article>`;
}

function legend(series: readonly Series[]): Markup {
  return html`<p class="legend">${series.map(({ name, look }) => html`<span><i class="${look}"></i>${name}</span>`)}</p>`;
}

function reasons({ reasons: all }: DesignReport): Markup | undefined {
  if (all.length === 0) return undefined;
  const rows = all.map(
    ({ place, reason, hours }) =>
      html`<li>${shownCount(sum(hours))} ${meaningOf(reason)}, ${spans(hoursWith(hours))}<small>${place}: ${reason}</small></li>`,
  );
  return html`<ul>${rows}</ul>`;
}

function keys({ keys: all }: DesignReport): Markup {
  if (all.length === 0) return html`<p class="note">No key takes even a hundredth of what one partition serves.</p>`;
  const rows = all.slice(0, KEYS_SHOWN).map(({ place, key, access, perSecond: rate, share, isHot, hour, hotHours }) => {
    const unit = access === 'reads' ? 'read' : 'write';
    const when = isHot ? `hot ${spans(hotHours)}` : `most at ${shownHour(hour)}`;
    const width = Math.min(100, share * 100).toFixed(1);
    return html`<li class="${isHot ? 'hot' : 'cool'}"><b>${key}</b><span>${shownShare(share)}</span>
<div class="meter"><div style="width: ${width}%"></div></div>
<small>${place}: ${shownCount(rate)} ${unit} units a second, ${when}</small></li>`;
  });
  return html`<p class="note">As a part of what one partition serves. From 80 % on, a key is hot.</p><ol class="keys">${rows}</ol>`;
}

function units({ place, reads, writes, provisioned }: PlaceReport, scales: Scales): Markup {
  const series: Series[] = [
    { name: 'writes', look: 'write', values: perSecond(writes), levels: provisioned?.writes },
    { name: 'reads', look: 'read', values: perSecond(reads), levels: provisioned?.reads },
  ];
  const capacity = provisioned && html`<span><i class="dashes"></i>capacity</span>`;
  return html`<h3>Units a second: ${place}</h3>
<p class="legend">${series.map(({ name, look }) => html`<span><i class="${look}"></i>${name}</span>`)}${capacity}</p>
${stepLines(`Units a second that ${place} consumes, by hour`, series, scales.units.get(place)!)}`;
}

function splits({ splits: all }: DesignReport): Markup | undefined {
  if (all.length === 0) return undefined;
  const rows = shownSplits(all).map((split) => html`<li>${split}</li>`);
  return html`<h3>Splits</h3><ul>${rows}</ul>`;
}

function charges({ bill, growth }: DesignReport): Markup {
  const rows = bill.charges.map(
    ({ place, what, quantity, cost }) =>
      html`<tr><td>${shownQuantity(quantity)} ${what}<small>${place}</small></td><td>${shownMoney(cost)}</td></tr>`,
  );
  return html`<table>${rows}<tr class="total"><td>Together</td><td>${shownMoney(bill.month)}</td></tr></table>
${growth.map((one) => html`<p class="note">${shownGrowth(one)}</p>`)}`;
}
