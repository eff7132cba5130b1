// Edge functions under Supabase's limits: Deno 2.1 with postgres.js, through PgBouncer to a local PostgreSQL.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { inRoot } from '../../scripts/lib/paths.mjs';
import { missingPostgres, pg, startPostgres } from '../../tests/support/postgres-server.mjs';
import { CLEANUPS, DATA_SETS } from './function/data.mjs';
import { observe } from './observer.mjs';
import { cleanUp, coldGet, overwrite } from './phases.mjs';
import { DENO, Supervisor } from './supervisor.mjs';
import { milliseconds, printResults, printTargets } from './tables.mjs';

const PHASES = ['writer', 'writes', ...CLEANUPS];
const OVERWRITE_MB = 50;

/** Deno treats a package as one from npm only inside `node_modules`. */
function install(project, directory) {
  const copy = (source, ...target) => cpSync(source, join(project, ...target), { recursive: true, dereference: true });
  copy(inRoot('bench', 'supabase', 'function'));
  copy(inRoot('tests', 'runtimes', 'node_modules', 'postgres'), 'node_modules', 'postgres');
  for (const part of ['dist', 'package.json']) copy(join(directory, part), 'node_modules', 'snowglobe', part);
  writeFileSync(join(project, 'package.json'), JSON.stringify({ dependencies: { postgres: '*', snowglobe: '*' } }));
  return project;
}

async function runWriter(project, settings) {
  const env = { SETTINGS: JSON.stringify(settings) };
  const child = spawn(process.execPath, ['writer.mjs'], { cwd: project, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const [output, [code, signal]] = await Promise.all([text(child.stdout), once(child, 'close')]);
  if (code !== 0) throw new Error(`The writer has exited with ${code ?? signal}`);
  return Number(output);
}

/** Each has a copy of the loaded data. They run concurrently, so that the machine's variation affects both. */
async function compareWriters(server, projects, plan) {
  const copies = projects.map((_, at) => `copy${at}`);
  for (const copy of copies) await server.sql(`CREATE DATABASE ${copy} TEMPLATE ${plan.dataSet}`);
  const times = await Promise.all(
    copies.map((database, at) => runWriter(projects[at], { ...plan, url: server.url({ database }) })),
  );
  for (const copy of copies) await server.sql(`DROP DATABASE ${copy}`);
  console.log(`  uninterrupted writers: baseline ${milliseconds(times[0])}, this build ${milliseconds(times[1])}`);
  return times;
}

async function runIsolates(server, project, plan) {
  const { dataSet, phases } = plan;
  const client = new pg.Client({ connectionString: server.url({ database: dataSet }) });
  await client.connect();
  const supervisor = new Supervisor(project, { dataSet, url: server.url({ database: dataSet, isPooled: true }) });
  const context = { supervisor, observer: observe(client), plan };
  const result = { totals: supervisor.totals, problems: supervisor.problems, cleanups: [] };
  try {
    // The first isolate fills Deno's caches.
    await coldGet(context, 1);
    if (phases.includes('writes')) {
      const beforeMs = await coldGet(context);
      result.writes = { ...(await overwrite(context)), coldMs: [beforeMs, await coldGet(context)] };
    }
    let overwrittenMb = (result.writes?.share ?? 0) * plan.overwriteMb;
    for (const name of CLEANUPS.filter((cleanup) => phases.includes(cleanup))) {
      result.cleanups.push({ name, ...(await cleanUp(context, name, overwrittenMb)) });
      overwrittenMb = 0;
    }
    return result;
  } finally {
    await supervisor.drop();
    await client.end();
  }
}

async function measureDataSet(server, { own, baseline }, plan) {
  const { dataSet, phases } = plan;
  console.log(`\nSupabase, ${dataSet}: loading ${plan.megabytes} MB`);
  await server.sql(`CREATE DATABASE ${dataSet}`);
  const loadMs = await runWriter(own, { ...plan, url: server.url({ database: dataSet }), isLoad: true });
  console.log(`  loaded and compacted in ${milliseconds(loadMs)} of CPU time`);
  const result = { plan };
  if (phases.includes('writer')) {
    if (baseline) result.writerMs = await compareWriters(server, [baseline, own], plan);
    else console.log('  skipped writer: --baseline is not given');
  }
  if (phases.some((phase) => phase !== 'writer')) Object.assign(result, await runIsolates(server, own, plan));
  printTargets(result);
  return result;
}

/** run.mjs describes the options. `directory` and `baseline` are directories of packages. */
export async function measureSupabase({
  directory = inRoot('pkg'),
  baseline,
  dataSets = Object.keys(DATA_SETS),
  phases = PHASES,
  scale = 1,
  megabytes,
  overwriteMb = OVERWRITE_MB * scale,
  intervalSeconds = 60,
  requestsMax = 300,
}) {
  const unknown = dataSets.find((name) => !Object.hasOwn(DATA_SETS, name)) ?? phases.find((name) => !PHASES.includes(name));
  if (unknown !== undefined) throw new RangeError(`The section supabase has no subject or workload ${unknown}`);
  const obstacle = missingPostgres || (!existsSync(DENO) && 'needs Deno 2.1, which is installed only on Linux x64');
  if (obstacle) return console.log(`  skipped supabase: ${obstacle}`);
  const server = await startPostgres();
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-supabase-'));
  try {
    const projects = {
      own: install(join(folder, 'own'), directory),
      baseline: baseline && install(join(folder, 'baseline'), baseline),
    };
    const results = [];
    for (const dataSet of dataSets) {
      const sizes = { megabytes: megabytes ?? DATA_SETS[dataSet].megabytes * scale, overwriteMb };
      results.push(await measureDataSet(server, projects, { dataSet, phases, ...sizes, intervalSeconds, requestsMax }));
    }
    printResults(results);
  } finally {
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}
