// Measures the capacity units of each line's requests by executing them, or a sample of them, without throttling.
//
// The units depend on what is stored, so a sample must leave the same state as the whole load. The first writes are all executed, which fills
// the item collections that many keys share. The sampled writes that follow go to a sample of the keys: see `Dataset.representative`.
import type { Snowglobe } from 'snowglobe';
import { breather } from '../../base/breather.js';
import { Dataset } from './dataset.js';
import { type Draw, drawFrom, drawKey } from './keys.js';
import { accessOf, EPSILON, HOUR_STEPS, type Schedule, STEP_SECONDS } from './load.js';
import { sum } from './numbers.js';
import { execute } from './requests.js';
import { createsKeys, totalOf, type Workload } from './workload.js';

/** The average units of a line's request, by place and hour. */
export type Units = readonly (readonly number[])[];

export interface Sampling {
  readonly seed: number;
  /** One request in this many is executed, unless that gives too few. */
  readonly every: number;
  readonly onExecuted: (requests: number) => void;
}

/** The least number of requests that are executed of a table's writes, and of each line of reads. */
const SAMPLE_MIN = 500;
/** That number grows up to this one if the units vary between requests. */
const SAMPLE_MAX = 50_000;
/** The relative standard error that the larger sample aims at. */
const STANDARD_ERROR = 0.003;
/** Limits the bytes that are written beyond the requested sample. */
const EXTRA_BYTES_MAX = 256 * 2 ** 20;
/** The number of first writes that are all executed. */
const WARM_UP_WRITES = 2_000;

/** Returns the units of each schedule. `db` has the workload's table, empty, and is not changed. */
export async function measureUnits(db: Snowglobe, workload: Workload, sampling: Sampling): Promise<Units[]> {
  if (workload.schedules.length === 0) return [];
  const run = async (size: number): Promise<readonly Measurement[]> => {
    const fork = await db.fork();
    try {
      return await new Sampler(fork, workload, sampling, size).run();
    } finally {
      await fork.close();
    }
  };
  let lines = await run(SAMPLE_MIN);
  const needed = Math.min(SAMPLE_MAX, (Math.max(...lines.map(({ variation }) => variation)) / STANDARD_ERROR) ** 2);
  if (lines.some(({ stride, basis }) => stride > 1 && basis / stride < needed / 2)) lines = await run(needed);
  return lines.map(({ units }) => units);
}

/** The executed requests of one line. Each is weighted by the number of requests that it represents. */
class Measurement {
  /** The fraction of a request that carries over to the next step. */
  due = 0;
  /** By hour. */
  readonly weights: number[];
  private readonly sums: number[][];
  private squares = 0;

  constructor(
    readonly schedule: Schedule,
    /** The number of requests from which the stride was derived. */
    readonly basis: number,
    readonly stride: number,
    places: number,
  ) {
    this.weights = schedule.hours.map(() => 0);
    this.sums = Array.from({ length: places }, () => [...this.weights]);
  }

  add(hour: number, weight: number, units: readonly number[]): void {
    this.weights[hour]! += weight;
    for (const [place, own] of units.entries()) this.sums[place]![hour]! += weight * own;
    this.squares += weight * sum(units) ** 2;
  }

  get units(): Units {
    return this.sums.map((sums) => sums.map((total, hour) => total / (this.weights[hour] || 1)));
  }

  /** The coefficient of variation of a request's units. */
  get variation(): number {
    const total = sum(this.sums.flat());
    return total === 0 ? 0 : Math.sqrt(Math.max(0, (this.squares * sum(this.weights)) / total ** 2 - 1));
  }
}

class Sampler {
  private readonly dataset: Dataset;
  private readonly draw: Draw;
  private readonly lines: readonly Measurement[];
  /** All lines of writes have the same stride, which keeps their proportions. */
  private readonly writeStride: number;
  /** The number of writes that may be executed beyond the requested sample. */
  private readonly extraWrites: number;
  private readonly breath = breather();

  constructor(
    private readonly db: Snowglobe,
    private readonly workload: Workload,
    private readonly sampling: Sampling,
    size: number,
  ) {
    const { maker, places, schedules, writes } = workload;
    this.dataset = new Dataset(workload);
    this.draw = drawFrom(sampling.seed);
    const strideOf = (total: number, least: number): number => Math.max(1, Math.min(sampling.every, Math.floor(total / least)));
    this.extraWrites = EXTRA_BYTES_MAX / Math.max(maker.bytes, ...writes.map(({ line }) => line.bytes ?? 0));
    this.writeStride = strideOf(totalOf(writes), Math.min(size, this.extraWrites));
    this.lines = schedules.map((schedule) =>
      writes.includes(schedule)
        ? new Measurement(schedule, totalOf(writes), this.writeStride, places.length)
        : new Measurement(schedule, schedule.total, strideOf(schedule.total, size), places.length),
    );
  }

  async run(): Promise<readonly Measurement[]> {
    const { workload, writeStride } = this;
    const { maker, writes, hours } = workload;
    await this.dataset.fill(this.db);
    // A partition key with a time starts new item collections, which need a warm-up of their own.
    const queried = workload.schedulesOf('query').flatMap(({ line }) => workload.queriedKey(line.index).partition);
    const interval = maker.cardinality(queried).seconds / STEP_SECONDS;
    const warmUps = Math.max(1, (hours * HOUR_STEPS) / interval);
    let warmUp = Math.min(WARM_UP_WRITES, this.extraWrites);
    for (let step = 0; step < hours * HOUR_STEPS; step += 1) {
      if (step % interval === 0) warmUp = Math.max(warmUp, Math.min(4 * workload.limit, this.extraWrites / warmUps));
      const due = sum(writes.map(({ steps }) => steps[step]!));
      const part = writeStride === 1 || warmUp > due ? 1 : warmUp / (due || 1);
      warmUp = Math.max(0, warmUp - due);
      if (part > 0) await this.runPart(step, 0, part, 1);
      if (part < 1) await this.runPart(step, part, 1, writeStride);
    }
    return this.lines;
  }

  /** Executes the requests between two fractions of a step, in random order. */
  private async runPart(step: number, from: number, to: number, writeStride: number): Promise<void> {
    const hour = Math.floor(step / HOUR_STEPS);
    const requests: { line: Measurement; weight: number }[] = [];
    for (const line of this.lines) {
      const { steps, hours } = line.schedule;
      const weight = accessOf(line.schedule.line) === 'writes' ? writeStride : line.stride;
      line.due += (steps[step]! * (to - from)) / weight;
      const request = { line, weight };
      const before = requests.length;
      for (; line.due + EPSILON >= 1; line.due -= 1) requests.push(request);
      // Every hour with requests needs a measurement.
      const isLast = to === 1 && (step + 1) % HOUR_STEPS === 0;
      if (isLast && hours[hour]! > 0 && line.weights[hour] === 0 && requests.length === before) requests.push(request);
    }
    for (let at = 0; at < requests.length; at += 1) {
      const other = at + Math.floor(this.draw() * (requests.length - at));
      const { line, weight } = requests[other]!;
      requests[other] = requests[at]!;
      const ms = (step + from + ((to - from) * at) / requests.length) * STEP_SECONDS * 1_000;
      line.add(hour, weight, await this.request(line.schedule, ms, writeStride));
      if (at % 256 === 0) await this.breath();
    }
    if (requests.length > 0) this.sampling.onExecuted(requests.length);
  }

  private request(schedule: Schedule, ms: number, stride: number): Promise<number[]> {
    const { dataset, workload } = this;
    const { maker } = workload;
    const { line } = schedule;
    const ranks = maker.keysOf(line);
    const drawn = drawKey(line.keys ?? 'uniform', Math.max(ranks, dataset.count), ranks, this.draw);
    const key = createsKeys(schedule) ? dataset.createKeys(stride) : dataset.representative(drawn, stride);
    if (line.request === 'put' && stride > 1 && maker.period > 1) {
      // In the whole load, the number of puts between two of one key has a geometric distribution.
      const share = Math.min(1, workload.putRate(drawn) / sum(workload.schedulesOf('put').map(({ average }) => average)));
      if (share > 0) dataset.skipTo(key, 1 + Math.floor(Math.log1p(-this.draw()) / Math.log1p(-share)));
    }
    const item =
      line.request === 'put'
        ? maker.item(dataset.next(key, ms), line.bytes)
        : maker.attributes(dataset.newest.get(key) ?? { key, n: 0, ms });
    return execute(this.db, workload, line, item);
  }
}
