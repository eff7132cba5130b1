// Each database is a directory on a simulated machine, which its processes share with `followers`.

import { Machine } from '../../../support/fake-machine.mjs';
import { Network } from '../../../support/fake-sockets.mjs';
import { Volume } from '../../../support/fake-volume.mjs';
import { scaled } from '../../../support/scale.mjs';
import { host } from '../../model/host.mjs';
import { load } from '../../support/compiled.mjs';
import { simulateFollowers } from '../../support/platform.mjs';
import { ProcessDeployment } from '../process-deployment.mjs';

// The entry provides the real followers, which this module then replaces.
await load('entries/node.js');
const { Folder } = await load('hosts/directory/folder.js');

/** Each opening names a path of its own, which stands for its process. Openings of one path in one thread would wait for each other. */
const processes = new Map();

await simulateFollowers((openWithFollowers, settings, seed) =>
  openWithFollowers(
    { ...settings, storage: { directory: `/${settings.name}` } },
    seed,
    processes.get(settings.storage.directory),
  ),
);

export default class Followers extends ProcessDeployment {
  static seeds = scaled([47, 169, 360], 40);
  isConcurrent = true;
  #machine = new Machine(new Volume(), { name: 'a', isLocal: true, wait: () => host.sleep(0.02) });
  #network = new Network({ wait: () => host.sleep(0.02), cut: () => 0 });

  async spawn(name, isRestore) {
    const process = this.#machine.spawn();
    process.net = this.#network.netOf(process);
    const directory = `/process/${processes.size}`;
    processes.set(directory, process);
    // A restore has a single writer, which would use the real file system.
    const storage = isRestore ? await Folder.open(`/${name}`, true, process) : { directory, followers: true };
    const kill = () => {
      process.kill();
      this.#network.disconnect(process);
    };
    return { options: { name, storage }, run: (work) => work(), kill };
  }
}
