// `node scripts/budgets.mjs FILE` prints the CPU time of each group beside its budget. FILE is the CPU_LOG of the commands before.

import { readFileSync } from 'node:fs';
import { budgetTable } from './lib/budgets.mjs';

const lines = readFileSync(process.argv[2], 'utf8').split('\n').filter(Boolean);
console.log(`\n${budgetTable(lines.map((line) => JSON.parse(line))).join('\n')}`);
