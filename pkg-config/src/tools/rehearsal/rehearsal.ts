// Rehearsals: simulate a load against tables on a virtual clock. This is a separate module, which `snowglobe/testing` and the CLI load
// on demand.
import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import type { Parameters } from '../../database/template/open-names.js';
import { rehearseDesign } from './design.js';
import { HOUR_SECONDS } from './load.js';
import { sum } from './numbers.js';
import { checkPlan, completePlan, type RehearsalPlan, type TablePlan } from './plan.js';
import type { RehearsalReport } from './report.js';
import { tablePlanOf } from './table-settings.js';
import { createsKeys, totalOf, Workload } from './workload.js';

export { reportPage } from './page.js';
export { recordedPlan } from './recorded.js';
export { reportText } from './report.js';

/** Options of {@link rehearse}. */
export interface RehearseOptions {
  /** The number of requests to execute per design; default 1,000,000. A larger load is sampled. A sample that is too small is enlarged. */
  requests?: number;
  /** Values for the plan's template. They override the plan's own `parameters`. */
  parameters?: Parameters;
  /** Called during the run with the number of requests executed and the total. */
  onProgress?: (progress: { done: number; total: number }) => void;
}

const REQUESTS = 1_000_000;

/** See `rehearse` in testing.ts. */
export async function play(plan: RehearsalPlan, options: RehearseOptions = {}): Promise<RehearsalReport> {
  expect(isRecord(options), 'The second argument of rehearse()', options, 'an object');
  rejectUnknown('option of rehearse()', options, ['requests', 'onProgress', 'parameters']);
  const { requests = REQUESTS, onProgress = () => undefined, parameters = {} } = options;
  expect(Number.isSafeInteger(requests) && requests > 0, 'requests', requests, 'a positive integer');
  expect(typeof onProgress === 'function', 'onProgress', onProgress, 'a function');
  expect(isRecord(parameters), 'parameters', parameters, 'an object with a value for each name');
  checkPlan(plan);
  const checked = completePlan(plan, await tablesOf(plan.template, { ...plan.parameters, ...parameters }));
  const { hours, seed, prices, designs } = checked;
  const workloads = designs.map((design) => design.tables.map((table) => new Workload(table, design, hours)));
  const totals = workloads.map((tables) => totalOf(tables.flatMap(({ schedules }) => schedules)));
  // All designs use the same sampling ratio, so that their results are comparable.
  const every = everyOf(
    Math.max(Math.max(...totals) / requests, ...workloads.flat().map((one) => memoryOf(one) / MEMORY_BYTES)),
  );
  const report: RehearsalReport = { hours, seed, every, prices, designs: [] };
  const planned = totals.map((count) => Math.ceil(count / every));
  const total = sum(planned);
  for (const [at, design] of designs.entries()) {
    const end = sum(planned.slice(0, at + 1));
    let done = end - planned[at]!;
    const onExecuted = (count: number): void => {
      done = Math.min(end, done + count);
      onProgress({ done, total });
    };
    report.designs.push(await rehearseDesign(design, workloads[at]!, checked, { seed, every, onExecuted }));
    if (done < end) onExecuted(end - done);
  }
  return report;
}

/** The sampling ratio for a load that is `times` the limit. If possible it divides an hour, which gives each hour the same sample. */
function everyOf(times: number): number {
  let every = Math.max(1, Math.ceil(times));
  while (every < HOUR_SECONDS && HOUR_SECONDS % every !== 0) every += 1;
  return every;
}

/** The memory budget for a table's writes. A database has at most 4 GB in total. */
const MEMORY_BYTES = 2 ** 31;
/** The memory overhead of a row, excluding its attributes. */
const ROW_BYTES = 250;

/** Estimates the memory that a table's whole load would need for new items and stream records. */
function memoryOf({ table, maker, places, writes, hours }: Workload): number {
  const { keys, sequence, seconds } = maker.primary;
  const primaryKeys = Math.min(keys, maker.keys) * sequence * Math.max(1, (hours * HOUR_SECONDS) / seconds);
  const needs = writes.map((schedule) => {
    const { total, line } = schedule;
    const { request, bytes = maker.bytes } = line;
    const items = request !== 'put' ? 0 : createsKeys(schedule) ? total : Math.min(total, primaryKeys);
    const record = table.StreamSpecification?.StreamEnabled ? 2 * bytes + ROW_BYTES : 0;
    return items * (bytes + places.length * ROW_BYTES) + total * record;
  });
  return sum(needs);
}

async function tablesOf(template: string | object | undefined, parameters: Parameters): Promise<TablePlan[]> {
  if (template === undefined) {
    if (Object.keys(parameters).length > 0) throw new TypeError('The plan has parameters, but no template');
    return [];
  }
  const { checkedDefinitions } = await import('../../database/template/template.js');
  const definitions = await checkedDefinitions({ region: 'local-1', account: '000000000000' }, template, parameters);
  return definitions.map(tablePlanOf);
}
