// The calls that accounts.test.mjs sends to each host. `guide` is the file of the manual. Calls and results are JSON.

import { signUp, transfer } from 'guide';

const METHODS = {
  signUp,
  transfer,
  set: (kv, key, value) => kv.set(key, value),
  snapshot: (kv, keys) => kv.transaction((tx) => Promise.all(keys.map(tx.get))),
  scan: async (kv) => Object.fromEntries((await Array.fromAsync(kv.scan())).map(({ key, value }) => [key, value])),
};

export const serve = (kv, [method, ...args]) =>
  METHODS[method](kv, ...args).then(
    (value) => ({ value }),
    (error) => ({ error: String(error) }),
  );
