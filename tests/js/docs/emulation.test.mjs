// The members of a string union cannot have their own doc comments, so lists describe them. Those lists must be complete.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';

const source = (file) => readFile(new URL(`../../../pkg-config/src/${file}`, import.meta.url), 'utf8');

for (const [file, type, declaration = `type ${type}`] of [
  ['emulator/cluster/events.ts', 'ClusterEventName', 'const clusterEventNames'],
  ['emulator/cluster/faults.ts', 'FaultError'],
  ['tools/rehearsal/plan.ts', 'RequestKind'],
]) {
  test(`the doc comment of ${type} describes every value`, async () => {
    const text = await source(file);
    const [union] = text.split(`${declaration} =`)[1].split(';');
    const values = [...union.matchAll(/'(\w+)'/g)].map(([, value]) => value);
    const comment = text.split(`export type ${type} =`)[0].split('/**').at(-1);
    assert.ok(values.length > 0);
    for (const value of values) assert.ok(comment.includes(`\`${value}\``), value);
  });
}
