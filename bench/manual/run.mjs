// `npm run bench -- --write`: measures all figures of the manual in one run, so that the page never mixes builds or machines.

import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { RUNS } from './figures.mjs';
import { writePage } from './page.mjs';

const pathOf = (relative) => fileURLToPath(new URL(relative, import.meta.url));
const BENCH_TABLES = pathOf('../../target/bench-tables.jsonl');

rmSync(BENCH_TABLES, { force: true });
for (const args of RUNS) {
  const options = { stdio: 'inherit', env: { ...process.env, BENCH_TABLES } };
  const { status } = spawnSync(process.execPath, ['--expose-gc', pathOf('../run.mjs'), ...args.split(' ')], options);
  if (status !== 0) process.exitCode = 1;
}
writePage(BENCH_TABLES);
