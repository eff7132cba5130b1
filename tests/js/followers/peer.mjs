// A process with a handle on the directory in its first argument. It runs a command for each line of its input, and never closes the handle.
import { execFileSync } from 'node:child_process';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { Snowglobe } from 'snowglobe';
import { add, optionsOf, read, TableName } from './counters.mjs';

const [, program, directory, options = '{}'] = process.argv;
const { upgradeMs, ...given } = JSON.parse(options);
/** Blocks the thread, as a synchronous migration does. */
async function upgrade(db) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, upgradeMs);
  await add(db, 'upgrades');
}
const db = Snowglobe.lazy(optionsOf(directory, { ...given, ...(upgradeMs && { upgrade }) }));
const print = (value = null) => console.log(JSON.stringify(value));
let isWriting = false;
let writers;

const commands = {
  add: () => add(db),
  read: () => read(db),
  /** Its first write is in flight during the takeover. */
  blockOnChild() {
    const first = add(db, 'parent');
    execFileSync(process.execPath, [program, directory], { input: 'add\n' });
    return Promise.all([first, read(db), add(db, 'parent')]);
  },
  startWriting() {
    isWriting = true;
    writers = [0, 1, 2].map(async () => {
      const seen = [];
      while (isWriting) seen.push(await add(db));
      return seen;
    });
  },
  async stopWriting() {
    isWriting = false;
    return (await Promise.all(writers)).flat();
  },
  liveUntilSet: () =>
    new Promise((resolve) => {
      const stop = db
        .documentClient()
        .live({ TableName, Key: { id: 'n' } }, ({ Item }) => resolve(Item && print(stop() ?? 'live')));
    }),
  async subscribeOnce() {
    const subscription = (await db.ready()).streams.subscribe(TableName, () => print(subscription.close() ?? 'record'));
  },
  watchAll: () => new Promise((resolve) => db.documentClient().live({ TableName }, () => resolve())),
  async putLarge() {
    for (let n = 0; n < 8; n += 1)
      await db.documentClient().put({ TableName, Item: { id: `${n}`, text: 'x'.repeat(300_000) } });
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  try {
    print(await commands[line]());
  } catch (error) {
    print(`${error.reason ?? error.name}: ${error.message}`);
  }
}
