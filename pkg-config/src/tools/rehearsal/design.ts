// Rehearses one design: the engine measures units and sizes, from which the simulation and the bill follow.
import { Snowglobe } from 'snowglobe';
import type { Autoscaling } from '../../emulator/metrics/autoscale.js';
import { consumedBy, type Measured, monthOf, notPricedOf, storageOf } from './billing.js';
import { measureSizes } from './dataset.js';
import { HOUR_SECONDS } from './load.js';
import { sum } from './numbers.js';
import type { CheckedPlan, Design } from './plan.js';
import { billOf, MONTH_HOURS } from './prices.js';
import type { DesignReport, PlaceReport } from './report.js';
import { measureUnits, type Sampling } from './sampler.js';
import { type Pass, simulate } from './simulation.js';
import type { Workload } from './workload.js';

export async function rehearseDesign(
  design: Design,
  workloads: readonly Workload[],
  { hours, seed, prices }: CheckedPlan,
  sampling: Sampling,
): Promise<DesignReport> {
  const tables = [];
  for (const measured of await measure(design, workloads, sampling)) {
    const { first, month } = await simulate(measured.workload, measured.units, measured.scaling, seed);
    tables.push({ ...first, places: placesOf(measured, first), ...monthOf(measured, month, prices) });
  }
  const hourly = (lines: readonly number[][]): number[] =>
    Array.from({ length: hours }, (_, hour) => sum(lines.map((counts) => counts[hour]!)));
  const requests = hourly(workloads.flatMap(({ schedules }) => schedules.map((schedule) => schedule.hours)));
  return {
    name: design.name,
    requests,
    refused: hourly(tables.flatMap(({ served }) => served)).map((count, hour) =>
      Math.max(0, Math.round(requests[hour]! - count)),
    ),
    places: tables.flatMap(({ places }) => places),
    reasons: tables.flatMap(({ reasons }) => reasons),
    keys: tables.flatMap(({ keys }) => keys).sort((one, other) => other.share - one.share),
    splits: tables.flatMap(({ splits }) => splits).sort((one, other) => one.hour - other.hour),
    bill: billOf(
      tables.flatMap(({ usages }) => usages),
      MONTH_HOURS,
      prices,
    ),
    growth: tables.flatMap(({ growth }) => growth),
    notPriced: notPricedOf(workloads, prices),
  };
}

async function measure({ autoscale }: Design, workloads: readonly Workload[], sampling: Sampling): Promise<Measured[]> {
  const db = await Snowglobe.open({ storage: 'memory', clock: 'virtual', seed: sampling.seed });
  try {
    for (const { table } of workloads) {
      await db.createTable(table).catch((cause: Error) => {
        throw new Error(`The table ${table.TableName} cannot be created: ${cause.message}`, { cause });
      });
    }
    // The engine validates the settings, and fills in their defaults.
    const scaling = new Map<string, Autoscaling>();
    for (const options of autoscale) {
      const settings = await db.autoscale(options);
      scaling.set(options.IndexName === undefined ? options.TableName : `${options.TableName}/${options.IndexName}`, settings);
    }
    const measured: Measured[] = [];
    for (const workload of workloads) {
      const sizes = await measureSizes(db, workload);
      measured.push({ workload, scaling, sizes, units: await measureUnits(db, workload, sampling) });
    }
    return measured;
  } finally {
    await db.close();
  }
}

function placesOf(measured: Measured, pass: Pass): PlaceReport[] {
  const { places, hours } = measured.workload;
  return places.map(({ name }, place) => {
    const provisioned = pass.provisioned[place];
    return {
      place: name,
      ...(provisioned && { provisioned }),
      reads: consumedBy(measured, pass, place, 'reads'),
      writes: consumedBy(measured, pass, place, 'writes'),
      bytes: storageOf(measured, pass, hours, place).sizeAt(hours * HOUR_SECONDS),
    };
  });
}
