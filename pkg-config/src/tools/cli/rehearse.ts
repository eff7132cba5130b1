// `snowglobe rehearse`: simulates a day of traffic on a virtual clock.
import { access, constants, readFile, writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parseJsonFile } from '../../base/formats/json-file.js';
import type { HeatMinute, MetricSeries } from '../../emulator/metrics/metrics.js';
import type { RehearsalPlan } from '../rehearsal/plan.js';
import type { Recorded } from '../rehearsal/recorded.js';
import { EndpointClient, responseError } from './client.js';
import { Progress } from './progress.js';
import { assignment, integer, UsageError } from './usage.js';

const help = `Usage: snowglobe rehearse PLAN [options]
       snowglobe rehearse --record URL > PLAN

Simulate a plan's load against its tables, in memory. Report hot keys, throttling and AWS cost.

  --requests N            approximate number of requests to simulate per design (default 1000000)
  --parameter NAME=VALUE  set a parameter of the plan's template (repeatable)
  --json                  print the report as JSON
  --html FILE             also write the report as a self-contained HTML page
  --record URL            print a plan derived from this endpoint's traffic in the last three hours
  -h, --help              show this help

A plan is JSON in UTF-8 or UTF-16, with optional comments and trailing commas: see docs/reference/rehearsals.md.
The exit code is 2 if the plan is invalid.
`;

type Rehearsal = typeof import('../rehearsal/rehearsal.js');

/** `load` imports the simulator, which is a separate bundle. */
export async function rehearseLoad(args: string[], load: () => Promise<Rehearsal>): Promise<void> {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      requests: { type: 'string' },
      parameter: { type: 'string', multiple: true, default: [] },
      json: { type: 'boolean' },
      html: { type: 'string' },
      record: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) {
    process.stdout.write(help);
    return;
  }
  const [file] = positionals;
  if (values.record !== undefined) {
    if (file !== undefined) throw new UsageError('--record cannot be combined with a plan file');
    const { recordedPlan } = await load();
    process.stdout.write(`${formatPlan(await recordedPlan(await servedRegion(values.record)))}\n`);
    return;
  }
  if (file === undefined || positionals.length > 1) throw new UsageError('rehearse requires exactly one plan file');
  const { requests, html } = values;
  if (html === '') throw new UsageError('--html requires a file name');
  const limit = requests === undefined ? {} : { requests: integer('--requests', requests, Number.MAX_SAFE_INTEGER, 1) };
  const parameters = Object.fromEntries(values.parameter.map((text) => assignment('--parameter', text)));
  const plan = await readPlan(file);
  if (html !== undefined) await checkWritable(html);
  const { play, reportPage, reportText } = await load();
  const progress = new Progress(file);
  const onProgress = ({ done, total }: { done: number; total: number }): void => progress.show(done, done / total, 'request');
  const report = await play(plan, { ...limit, parameters, onProgress })
    .catch((error: unknown) => {
      // An invalid plan is a usage error, like an invalid option.
      throw error instanceof TypeError ? new UsageError(`${file}: ${error.message}`) : error;
    })
    .finally(() => progress.end());
  process.stdout.write(values.json ? `${JSON.stringify(report, undefined, 2)}\n` : reportText(report));
  if (html !== undefined) {
    await writeFile(html, reportPage(report));
    console.error(`Wrote ${html}`);
  }
}

/** Reads the recorded metrics of a `snowglobe serve` endpoint. */
async function servedRegion(address: string): Promise<Recorded> {
  const endpoint = await EndpointClient.open('--record', address);
  const callMetrics = async (method: string, ...args: object[]): Promise<unknown> => {
    const response = await endpoint.post(`/_snowglobe/metrics/${method}`, JSON.stringify(args)).catch((error: Error) => {
      throw new Error(`${endpoint.url.origin} is unreachable: ${(error.cause as Error | undefined)?.message ?? error.message}`);
    });
    if (response.status === 401)
      throw new UsageError('--record requires an access key: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
    if (response.status === 403) throw responseError(await response.text(), response.status);
    if (!response.ok) throw new UsageError(`--record requires a Snowglobe server, and ${endpoint.url.origin} is not one`);
    return response.json();
  };
  return {
    call: (operation, input) => endpoint.call(operation, input),
    snapshot: async () => (await callMetrics('snapshot')) as MetricSeries[],
    heat: async (query) => (await callMetrics('heat', query)) as HeatMinute[],
  };
}

/** Formats a plan as JSON, with each hourly rate on one line. */
function formatPlan(plan: RehearsalPlan): string {
  return JSON.stringify(plan, undefined, 2).replaceAll(/"rate": \{[^}]*\}/g, (rate) => rate.replaceAll(/\s+/g, ' '));
}

/** Fails early, because the simulation can take minutes. */
async function checkWritable(html: string): Promise<void> {
  try {
    await access(dirname(resolve(html)), constants.W_OK);
  } catch (error) {
    throw new UsageError(`${html} cannot be written: ${(error as Error).message}`);
  }
}

async function readPlan(file: string): Promise<RehearsalPlan> {
  const bytes = await readFile(file).catch((error: Error) => {
    throw new UsageError(`${file} cannot be read: ${error.message}`);
  });
  let plan: RehearsalPlan;
  try {
    plan = parseJsonFile(bytes) as RehearsalPlan;
  } catch (error) {
    throw new UsageError(`${file} is not JSON: ${(error as Error).message}`);
  }
  // The template's path is relative to the plan.
  return typeof plan?.template === 'string' ? { ...plan, template: resolve(dirname(file), plan.template) } : plan;
}
