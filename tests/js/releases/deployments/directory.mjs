// Each database is a directory on a simulated machine, with an archive.

import { Machine } from '../../../support/fake-machine.mjs';
import { Volume } from '../../../support/fake-volume.mjs';
import { MemoryBucket } from '../../../support/memory-bucket.mjs';
import { scaled } from '../../../support/scale.mjs';
import { load } from '../../support/compiled.mjs';
import { ProcessDeployment } from '../process-deployment.mjs';

const { Folder } = await load('hosts/directory/folder.js');

export default class Directory extends ProcessDeployment {
  static seeds = scaled([36, 131, 339], 40);
  hasArchive = true;
  #machine = new Machine(new Volume(), { name: 'a', wait() {} });
  #bucket = new MemoryBucket();

  async spawn(name) {
    const process = this.#machine.spawn();
    const options = { name, storage: await Folder.open(`/${name}`, true, process), archive: { storage: this.#bucket } };
    return { options, run: (work) => work(), kill: () => process.kill() };
  }

  async backUp(instance, { name }) {
    await instance.use((db) => db.flushArchive());
    return { archive: { storage: this.#bucket.copy() }, from: name };
  }
}
