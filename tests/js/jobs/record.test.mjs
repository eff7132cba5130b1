// Compares the background work of every model deployment with record.txt. UPDATE_RECORD=1 rewrites that file, and MODEL_DEPLOYMENT
// selects deployments. docs/internals/testing.md explains the format.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { deploymentsIn, FLAGS } from '../model/processes.mjs';

const RECORD = new URL('record.txt', import.meta.url);
const MAIN = fileURLToPath(new URL('record/main.mjs', import.meta.url));

const { MODEL_DEPLOYMENT, UPDATE_RECORD } = process.env;
// `tenants` has the background work of `locked`, for a hundred databases. `followers` has that of `archived`.
const all = deploymentsIn(new URL('../model/', import.meta.url)).filter((name) => name !== 'tenants' && name !== 'followers');
const sections = readFileSync(RECORD, 'utf8').split(/^(?=# )/m);
const records = new Map(all.map((name) => [name, sections.filter((text) => text.startsWith(`# ${name}:`)).join('')]));

for (const name of MODEL_DEPLOYMENT?.split(',') ?? all) {
  test(`the background work of ${name} is as recorded`, () => {
    const actual = execFileSync(process.execPath, [...FLAGS, MAIN, name], { encoding: 'utf8' });
    if (UPDATE_RECORD === '1') writeFileSync(RECORD, [...records.set(name, actual).values()].join(''));
    assert.deepEqual(actual.split('\n'), records.get(name).split('\n'));
  });
}
