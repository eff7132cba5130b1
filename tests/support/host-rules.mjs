// The simulated hosts enforce the limits of the real ones. These are the rules that Snowglobe does not yet satisfy under every workload, so
// they are off by default. Delete a switch once its rule holds.
//
//   HOST_RULES=objectStorageLimit,isolateMemory node --test FILE     turns rules on for a run; `all` turns on every rule
//   enforce(t, 'objectStorageLimit')                                 turns a rule on for one test

const RULES = [
  // An isolate has 128 MB for wasm and JavaScript together.
  'isolateMemory',
  // A write to a full Durable Object fails with SQLITE_FULL, and resets the object.
  'objectStorageLimit',
];

function checked(rule) {
  if (!RULES.includes(rule)) throw new Error(`Unknown host rule "${rule}". The rules are: ${RULES.join(', ')}`);
  return rule;
}

const { HOST_RULES = '' } = process.env;
const enforced = new Set(HOST_RULES === 'all' ? RULES : HOST_RULES.split(',').filter(Boolean).map(checked));

export const isEnforced = (rule) => enforced.has(checked(rule));

/** Turns a rule on until the test `t` ends. */
export function enforce(t, rule) {
  if (isEnforced(rule)) return;
  enforced.add(rule);
  t.after(() => enforced.delete(rule));
}
