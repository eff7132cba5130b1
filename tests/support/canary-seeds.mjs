// Reads and writes tests/canary-seeds.txt, which has the seed that catches each canary. The Rust simulators follow the same protocol.

import { appendFileSync, readFileSync } from 'node:fs';

export const SEEDS_FILE = new URL('../canary-seeds.txt', import.meta.url);

const isComment = (line) => line.startsWith('#');
const keyOf = ({ group, name }) => `${group}\t${name}`;
const lineOf = (entry) => `${keyOf(entry)}\t${entry.seed}\n`;

/** Returns `{ group, name, seed }` for each line of the file, or of a `CANARY_LOG`. */
export function parseSeeds(text) {
  const lines = text.split('\n').filter((line) => line !== '' && !isComment(line));
  return lines.map((line) => {
    const [, group, name, seed] = /^([^\t]+)\t([^\t]+)\t(\d+)$/.exec(line) ?? [];
    if (group === undefined) throw new Error(`A canary seed needs the form GROUP<TAB>NAME<TAB>SEED, unlike: ${line}`);
    return { group, name, seed: Number(seed) };
  });
}

/** The seed to try first. */
export function recordedSeed(group, name) {
  const entries = parseSeeds(readFileSync(SEEDS_FILE, 'utf8'));
  return entries.find((entry) => entry.group === group && entry.name === name)?.seed ?? 0;
}

/** To be called with the seed that has caught a canary. */
export function reportCatch(group, name, seed) {
  const recorded = recordedSeed(group, name);
  if (seed !== recorded) console.log(`stale canary seed: ${group}: "${name}" is caught by seed ${seed}, not by ${recorded}`);
  if (process.env.CANARY_LOG) appendFileSync(process.env.CANARY_LOG, lineOf({ group, name, seed }));
}

/** Returns the file's `text` with the `caught` entries. Other lines stay, unless `isReplaced(group)`. */
export function withSeeds(text, caught, isReplaced) {
  const kept = parseSeeds(text).filter(({ group }) => !isReplaced(group));
  const lines = new Map([...kept, ...caught].map((entry) => [keyOf(entry), lineOf(entry)]));
  const comments = text.split(/^/m).filter(isComment);
  return [...comments, ...[...lines.values()].sort()].join('');
}
