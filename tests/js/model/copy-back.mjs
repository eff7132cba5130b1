// Copies a backup over a later state of its directory, on a volume of its own, so that the model's database continues.

import { Machine } from '../../support/fake-machine.mjs';
import { Volume } from '../../support/fake-volume.mjs';
import { host } from './host.mjs';
import { traffic } from './steps.mjs';

function recordedState(files, root) {
  try {
    return JSON.parse(files.get(`${root}/JOURNAL.new`)).closed.db.join();
  } catch {
    return undefined;
  }
}

export async function checkCopyBack(world, volume, root, { Folder, Snowglobe }) {
  if (world.has.regions) return;
  const closedCopy = async () => {
    await world.closeAll();
    const files = volume.copy(root);
    return { files, state: recordedState(files, root), keys: world.keys };
  };
  const backup = await closedCopy();
  if (backup.state === undefined || !(await world.open())) return;
  traffic(world);
  await host.sleep(200);
  const later = await closedCopy();
  if (later.state === undefined || later.state === backup.state) return;

  const mixed = new Volume();
  for (const { files } of [later, backup]) mixed.restore(files);
  if (mixed.find(`${root}/LOCK`)) mixed.remove(`${root}/LOCK`);
  const process = new Machine(mixed, { name: 'copy', wait: () => host.sleep(0.02) }).spawn();
  const keys = [...new Set([...backup.keys, ...later.keys])].filter(Boolean);
  const options = {
    name: 'db',
    storage: await Folder.open(root, true, process),
    ...(keys.length > 0 && { encryptionKey: keys }),
  };
  const error = await Snowglobe.open(options).then(
    (db) => db.close(),
    (thrown) => thrown,
  );
  process.kill();
  world.check(error !== undefined, `a backup of the state ${backup.state} opens among the files of ${later.state}`);
  if (error.message.includes('not those that it was closed with')) world.count('rejected copies');
}
