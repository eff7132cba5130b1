// npm run release -- vX.Y.Z: checks that the manifests and the changelog have this version, then writes the prebuilt package, the
// wheel, their checksums and the release notes to target/release-assets. It neither tags nor uploads anything.

import { createHash } from 'node:crypto';
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { build, buildKind } from './build.mjs';
import { inRoot, pkg } from './lib/paths.mjs';
import { run } from './lib/run.mjs';
import { main, StepFailed, say } from './lib/terminal.mjs';
import { npmCommand } from './setup/npm.mjs';
import { buildWheel } from './wheel.mjs';

const assets = inRoot('target', 'release-assets');
const read = (file) => readFileSync(inRoot(file), 'utf8');

/** Throws unless both manifests have `version` and the changelog has a section for it. Returns that section. */
export function releaseNotes(version) {
  const declared = {
    'package.json': JSON.parse(read('package.json')).version,
    'Cargo.toml': /^version = "(.+)"/m.exec(read('Cargo.toml'))[1],
  };
  for (const [file, found] of Object.entries(declared)) {
    if (found !== version) throw new StepFailed(`${file} has version ${found}, not ${version}.`, 'change one of them.');
  }
  const sections = read('CHANGELOG.md').split(/^## /m);
  const section = sections.find((text) => text.split(/\s/, 1)[0] === version);
  if (section === undefined) throw new StepFailed(`CHANGELOG.md has no section for ${version}.`, `add \`## ${version}\`.`);
  return section.slice(section.indexOf('\n')).trim();
}

/**
 * Writes the archive of pkg/ to `destination`. Its manifest has no scripts, so installing it builds nothing. In GitHub Actions, the
 * manifest also names the repository, which npm compares with the provenance.
 */
export async function packPrebuilt(destination, { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository }, source = pkg) {
  const staging = mkdtempSync(join(tmpdir(), 'snowglobe-release-'));
  try {
    cpSync(source, staging, { recursive: true });
    const manifest = JSON.parse(read('pkg/package.json'));
    if (repository) manifest.repository = { type: 'git', url: `git+${server}/${repository}.git` };
    writeFileSync(join(staging, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
    await run('npm pack', ...npmCommand('pack', staging, '--pack-destination', destination));
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

async function pack(version) {
  rmSync(assets, { recursive: true, force: true });
  mkdirSync(assets, { recursive: true });
  await packPrebuilt(assets, process.env);
  const wheel = await buildWheel();
  copyFileSync(wheel, join(assets, basename(wheel)));
  const sums = [`snowglobe-${version}.tgz`, basename(wheel)].map((file) => {
    const hash = createHash('sha256').update(readFileSync(join(assets, file)));
    return `${hash.digest('hex')}  ${file}\n`;
  });
  writeFileSync(join(assets, 'SHA256SUMS'), sums.join(''));
}

if (import.meta.main) {
  await main(async () => {
    const version = /^v(\d+\.\d+\.\d+)$/.exec(process.argv[2] ?? '')?.[1];
    if (version === undefined) throw new StepFailed('A tag is required.', 'run `npm run release -- vX.Y.Z`.');
    const notes = releaseNotes(version);
    await build(buildKind({}));
    await pack(version);
    writeFileSync(join(assets, 'notes.md'), `${notes}\n`);
    say(`The release files are in ${assets}`);
  });
}
