// The fuzz suite: builds the targets in tests/fuzz with libFuzzer on stable Rust, and runs each one. By default this is a smoke
// test: an unoptimised build, a fixed seed and a few seconds for each target. FUZZ_SECONDS=N fuzzes each target for N seconds, with an
// optimised build and a random seed.

import { mkdirSync, readdirSync } from 'node:fs';
import { basename, join, sep } from 'node:path';
import { cargoTargets, inRoot } from './paths.mjs';
import { ask, CommandMissing, run } from './run.mjs';
import { NONE } from './tally.mjs';
import { StepFailed, say } from './terminal.mjs';

/** The fuzz targets are a cargo workspace of their own. */
export const fuzzManifest = ['--manifest-path', inRoot('tests', 'fuzz', 'Cargo.toml')];

/** The instrumentation that `cargo fuzz` uses, without the sanitizers, which need nightly Rust. */
const RUSTFLAGS = [
  '-Cpasses=sancov-module',
  ...['level=4', 'inline-8bit-counters', 'pc-table', 'trace-compares'].map((flag) => `-Cllvm-args=-sanitizer-coverage-${flag}`),
  '--cfg=fuzzing',
].join(' ');

function settings(seconds = process.env.FUZZ_SECONDS) {
  // By default libFuzzer raises the input length slowly, and a short run would not get past a few bytes.
  const smoke = ['-seed=1', '-runs=20000', '-max_total_time=3', '-len_control=0', '-max_len=256'];
  if (seconds === undefined) return { optLevel: 0, flags: smoke };
  if (!/^[1-9]\d*$/.test(seconds)) throw new StepFailed(`FUZZ_SECONDS=${seconds} is invalid.`, 'use a positive integer.');
  return { optLevel: 2, flags: [`-max_total_time=${seconds}`] };
}

/** Returns the folder of the executables. */
async function buildTargets(optLevel) {
  const host = ask('rustc', ['--print', 'host-tuple']);
  if (host === undefined) throw new CommandMissing('rustc');
  // With an explicit --target, RUSTFLAGS does not apply to build scripts and macros.
  const output = ['--target', host, '--target-dir', cargoTargets.fuzz];
  const profile = ['--config', `profile.dev.opt-level=${optLevel}`, '--config', 'profile.dev.debug=false'];
  await run('fuzz: compile', 'cargo', ['build', '--bins', ...fuzzManifest, ...output, ...profile], {
    env: { RUSTFLAGS, CARGO_ENCODED_RUSTFLAGS: undefined },
    hint: 'fix the error above.',
  });
  return join(cargoTargets.fuzz, host, 'debug');
}

/** Counts one test for each target. */
export async function fuzz() {
  const { optLevel, flags } = settings();
  const files = readdirSync(inRoot('tests', 'fuzz', 'fuzz_targets')).filter((file) => file.endsWith('.rs'));
  if (ask(process.env.CXX ?? 'c++', ['--version']) === undefined) {
    return { ...NONE, skipped: files.length, note: 'libFuzzer needs a C++ compiler' };
  }
  const executables = await buildTargets(optLevel);
  const failures = [];
  for (const name of files.map((file) => basename(file, '.rs'))) {
    const artifacts = inRoot('tests', 'fuzz', 'artifacts', name);
    mkdirSync(artifacts, { recursive: true });
    const executable = join(executables, name);
    try {
      await run(`fuzz: ${name}`, executable, [...flags, '-timeout=60', `-artifact_prefix=${artifacts}${sep}`]);
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error;
      say(`${error.message}\nTo reproduce it, run ${executable} with the input file in ${artifacts}.`);
      failures.push(name);
    }
  }
  return { ...NONE, passed: files.length - failures.length, failed: failures.length, note: failures.join(', ') };
}
