// Fixtures that are created once for all test files of a run. The runner names their parent folder in TEST_SHARED.

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 50;
let parent = process.env.TEST_SHARED;

/** A file that runs alone has a folder of its own. */
function parentFolder() {
  if (parent === undefined) {
    parent = mkdtempSync(join(tmpdir(), 'snowglobe-shared-'));
    process.on('exit', () => rmSync(parent, { recursive: true, force: true }));
  }
  return parent;
}

function claim(lock) {
  try {
    writeFileSync(lock, String(process.pid), { flag: 'wx' });
    return true;
  } catch (error) {
    if (error.code !== 'EEXIST') throw error;
    return false;
  }
}

function isRunning(pid) {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** Returns the folder `name`, which the first caller fills with `create(folder)`. If that fails, all callers fail. Do not change its files. */
export async function sharedFolder(name, create) {
  const folder = join(parentFolder(), name);
  const [lock, done, failed] = ['lock', 'done', 'failed'].map((suffix) => `${folder}.${suffix}`);
  if (claim(lock)) {
    try {
      mkdirSync(folder);
      await create(folder);
    } catch (error) {
      writeFileSync(failed, String(error?.stack ?? error));
      throw error;
    }
    writeFileSync(done, '');
  }
  for (;;) {
    // An empty lock is still being written.
    const hasCreator = isRunning(Number(readFileSync(lock, 'utf8')) || process.pid);
    if (existsSync(done)) return folder;
    if (existsSync(failed)) throw new Error(`The shared fixture ${name} has failed: ${readFileSync(failed, 'utf8')}`);
    if (!hasCreator) throw new Error(`The process that was creating the shared fixture ${name} has exited.`);
    await sleep(POLL_MS);
  }
}
