// A restore of 1 GB from an archive into a directory, with a memory limit and a kill halfway, against loading the same items.

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { inTemporaryFolder, step } from './large.mjs';
import { duration, printTable, printTarget, ratio } from './report.mjs';
import { scaled } from './sizes.mjs';

const ITEMS = 1_000_000;
/** The cache has its default size, which follows the limit. */
const PLAN = { options: { durability: 'strict' }, indexes: ['byAgeKeys'], paddingBytes: 660, memoryLimitBytes: 64 * 2 ** 20 };

const megabytes = (bytes) => `${(bytes / 2 ** 20).toFixed(0)} MB`;

/** @param {{scale: number}} plan `scale` is the share of the full data size */
export function measureRestore({ scale }) {
  return inTemporaryFolder(async (folder) => {
    const plan = { ...PLAN, items: scaled(ITEMS, scale), directory: join(folder, 'data') };
    const archived = { ...plan, archive: { storage: { directory: join(folder, 'archive') } } };
    const loaded = step('load', plan);
    await rm(plan.directory, { recursive: true });
    // A second load, so that the archive has a base and a log, and its uploads do not slow down the baseline.
    step('load', archived);
    step('upload', archived);
    await rm(plan.directory, { recursive: true });
    const [killed, resumed] = [step('restore', { ...archived, killAt: 0.5, isKilled: true }), step('restore', archived)];
    const { inTable, inIndex } = step('verify', plan);

    const row = (name, { elapsedMs, cpuMs, wasmBytes, peakBytes }) => [
      name,
      duration(elapsedMs * 1000),
      duration(cpuMs * 1000),
      megabytes(wasmBytes),
      megabytes(peakBytes),
    ];
    printTable('Restore from an archive', [
      [
        `${plan.items.toLocaleString('en')} items, ${megabytes(loaded.bytes)}`,
        'Time',
        'CPU time',
        'Wasm memory',
        'Process memory',
      ],
      row('Load with BatchWriteItem', loaded),
      row('Restore until the kill', killed),
      row('Resumed restore', resumed),
    ]);
    const times = (killed.elapsedMs + resumed.elapsedMs) / loaded.elapsedMs;
    const wasmBytes = Math.max(killed.wasmBytes, resumed.wasmBytes);
    const [resumedAt] = resumed.reports;
    printTarget(times <= 1, `the restore takes ${ratio(times)} the time of the load, target 1×`);
    printTarget(
      wasmBytes <= PLAN.memoryLimitBytes,
      `${megabytes(wasmBytes)} of wasm memory, target ${megabytes(PLAN.memoryLimitBytes)}`,
    );
    printTarget(
      resumedAt > 0,
      `${killed.reports.length + resumed.reports.length} progress reports; resumed at ${(resumedAt * 100).toFixed(0)} %`,
    );
    printTarget(inTable === plan.items && inIndex === plan.items, `${inTable} intact items, and ${inIndex} in the GSI`);
  });
}
