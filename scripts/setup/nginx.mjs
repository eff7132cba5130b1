// nginx for tests, from PATH or from Debian's packages.

import { ask } from '../lib/run.mjs';
import { debianEnvironment, unpackDebian } from './debian-programs.mjs';

/** Before Debian 12 and Ubuntu 24.04, the program is in `nginx-core`. */
const choose = (withDependencies) => withDependencies('nginx').filter((name) => /^nginx(?:-core)?$/.test(name));

/** Returns the environment in which `nginx` runs, or undefined if it is not available. */
export async function findNginx() {
  if (ask('nginx', ['-v']) !== undefined) return debianEnvironment();
  const root = await unpackDebian({ name: 'nginx', title: 'nginx', choose });
  return root && debianEnvironment(root);
}
