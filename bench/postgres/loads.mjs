// Runs a load on several instances, in rounds that alternate between the subjects.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { rotated, summary } from '../rounds.mjs';

/** A round also ends the wait of a write that keeps losing its commit, so it must be longer than the 99th percentile. */
const ROUND_MS = { alone: 1_000, competing: 3_000 };

/** Each instance is a process, as when it is deployed. */
async function startInstance(settings) {
  const child = fork(new URL('instance.mjs', import.meta.url), [JSON.stringify(settings)], { execArgv: [] });
  const exited = once(child, 'exit');
  const response = () =>
    Promise.race([
      once(child, 'message').then(([message]) => message),
      exited.then(([code, signal]) => Promise.reject(new Error(`An instance has exited with ${code ?? signal}`))),
    ]);
  await response();
  return {
    run: (round) => child.send(round) && response(),
    close: () => child.send({ closes: true }) && exited,
  };
}

const sum = (values) => values.reduce((total, value) => total + value, 0);

/** The figures of one kind of request. `rounds` has a list of the instances' results for each round. */
export function figuresOf(rounds, kind = 'write') {
  const results = rounds.flat();
  const waitsMs = results.flatMap((result) => result.waitsMs[kind]).sort((a, b) => a - b);
  const rateOf = (round) =>
    (sum(round.map((result) => result.waitsMs[kind].length - result.throttled)) * 1000) /
    Math.max(...round.map(({ elapsedMs }) => elapsedMs));
  return {
    rate: summary(rounds.map(rateOf)).median,
    mean: sum(waitsMs) / waitsMs.length,
    p99: waitsMs[Math.ceil(waitsMs.length * 0.99) - 1],
    longest: waitsMs.at(-1),
    trips: sum(results.map(({ trips }) => trips)) / waitsMs.length,
    throttled: sum(results.map(({ throttled }) => throttled)),
  };
}

/** `settings` has those of each instance. Returns the rounds of each subject, for {@link figuresOf}. */
export async function runLoad({ name, url, subjects, rounds }, settings) {
  const instances = [];
  const results = subjects.map(() => []);
  try {
    for (const own of settings) instances.push(await startInstance({ url, name, subjects, ...own }));
    for (let round = 0; round <= rounds; round += 1) {
      for (const subject of rotated(subjects, round)) {
        const ms = subject !== 'plain' && settings.length > 1 ? ROUND_MS.competing : ROUND_MS.alone;
        const result = await Promise.all(instances.map(({ run }) => run({ subject, ms })));
        // The first round is warm-up.
        if (round > 0) results[subjects.indexOf(subject)].push(result);
      }
    }
  } finally {
    await Promise.all(instances.map(({ close }) => close()));
  }
  return results;
}
