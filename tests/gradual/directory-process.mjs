// A process that runs its parent's commands on a directory. Usage: directory-process.mjs old|new DIRECTORY [CONTAINER]

import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { ids, NOTES, put } from '../support/life-cycle.mjs';
import { importRelease } from './releases.mjs';

const [release, directory, container] = process.argv.slice(2);

// With a host name and a PID namespace of its own, only its heartbeat shows others that it is alive.
if (container !== undefined) {
  const { readlink } = files;
  files.readlink = async (path, ...rest) => (path === '/proc/self/ns/pid' ? `pid:[${container}]` : readlink(path, ...rest));
  os.hostname = () => container;
  syncBuiltinESMExports();
}

let db;
const commands = {
  async open() {
    db = await (await importRelease(release)).Snowglobe.open({
      storage: { directory },
      template: NOTES,
    });
    db.on('storage', () => {});
  },
  put: (id) => put(db, id),
  ids: () => ids(db),
  close: () => db.close(),
};

process.on('message', ([command, ...args]) =>
  commands[command](...args).then(
    (value) => process.send({ value }),
    ({ message, cause, reason = cause?.reason }) => process.send({ error: { message, reason } }),
  ),
);
