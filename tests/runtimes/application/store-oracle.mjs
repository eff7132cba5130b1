// Checks the recorded calls of a round against the manual: on each key, they are linearizable, and each store keeps its call order.
// A transaction takes effect on all its keys or none. tests/js/kv/model.mjs checks that transactions are serializable.
// `start`, `end` and `sectionAt` are ticks of a logical clock. A call has no `end` if its caller was reset.

export const updated = (value, id) => ((value ?? 0) * 7 + id) % 100_000;

const isListing = ({ method }) => method === 'list' || method === 'scan';
const isAsync = ({ method, mode }) => method === 'transaction' || mode === 'async' || mode === 'nested';
const isUnknown = ({ end, error }) => end === undefined || /^InternalServerError/.test(error);
const isClosed = ({ error }) => /^DatabaseClosedError/.test(error);

/** Returns the result of a call, and the next value. */
function apply(value, { method, id, mode }) {
  if (method === 'set' || method === 'create') return method === 'set' || value === undefined ? [true, id] : [false, value];
  if (method === 'delete') return [value !== undefined, undefined];
  if (method === 'take') return [value, undefined];
  if (method === 'increment') return Array(2).fill((value ?? 0) + id);
  if (method === 'update') return mode === 'throw' ? [undefined, value] : Array(2).fill(updated(value, id));
  if (method !== 'transaction') return [value, value];
  return [undefined, mode === 'read' || mode === 'throw' ? value : updated(mode === 'blind' ? undefined : value, id)];
}

/** Whether the later calls of its store, and `close()`, must follow a call. Each exception is documented. */
function keepsPlace(call, { hasFailed, isReordered }) {
  if (isAsync(call) || isListing(call)) return false;
  if (hasFailed && (call.method === 'get' || isUnknown(call))) return false;
  // Only updates and increments make later calls wait for their responses.
  return !isReordered || call.method === 'update' || call.method === 'increment';
}

const isEarlier = (a, b) => a.store === b.store && a.start < b.start;
const mayOvertake = (a, b) => a.start < b.sectionAt;

/** Returns a test for whether one call must take effect before another. */
function precedenceOf(round, isExempt) {
  const isQueued = (a, b) => isEarlier(a, b) && keepsPlace(a, round) && !isExempt(a, b);
  const closes = round.calls.filter(({ method }) => method === 'close');
  return (a, b) =>
    isQueued(a, b) || (!isUnknown(a) && a.end < b.start) || closes.some((close) => isQueued(a, close) && close.end < b.start);
}

/** Whether some serial order gives all results. A call with an unknown outcome may have had no effect, unless it `isApplied`. */
function isLinearizable(calls, precedes) {
  const bit = (at) => 1n << BigInt(at);
  const predecessors = calls.map((b) => calls.reduce((mask, a, at) => (precedes(a, b) ? mask | bit(at) : mask), 0n));
  const visited = new Set();
  const search = (left, value) => {
    if (left === 0n) return true;
    if (visited.has(`${left} ${value}`)) return false;
    visited.add(`${left} ${value}`);
    return calls.some((call, at) => {
      if (!(left & bit(at)) || left & predecessors[at]) return false;
      const [result, next] = apply(value, call);
      const hasSeen = call.seen === undefined || call.mode === 'blind' || call.seen.value === value;
      if (hasSeen && (isUnknown(call) || result === call.result) && search(left ^ bit(at), next)) return true;
      return isUnknown(call) && !call.isApplied && search(left ^ bit(at), value);
    });
  };
  return search(bit(calls.length) - 1n, undefined);
}

function isExpectedError(call, { calls, hasFailed }) {
  if (call.method === 'close') return false;
  if (isClosed(call))
    return (isAsync(call) || isListing(call)) && calls.some((other) => other.method === 'close' && isEarlier(call, other));
  return isUnknown(call) ? hasFailed : call.mode === 'throw' && /thrown by the test/.test(call.error);
}

/**
 * The calls that can have read or changed a key. A listing reads each key on its own.
 *
 * @param applied those of the transactions with an unknown outcome that have taken effect
 */
function callsOn(key, { calls }, applied) {
  const own = calls.flatMap((call) => {
    if (call.method === 'transaction') {
      const isMissing = !call.keys.includes(key) || call.seen === undefined || (isUnknown(call) && !applied.includes(call));
      return isMissing ? [] : [{ ...call, key, seen: { value: call.seen.values[call.keys.indexOf(key)] }, isApplied: true }];
    }
    if (isListing(call)) return [{ ...call, result: call.result?.[key] }];
    return call.key === key && !(call.method === 'update' && call.seen === undefined) ? [call] : [];
  });
  return own.filter((call) => !isClosed(call) && !(isUnknown(call) && (call.method === 'get' || isListing(call))));
}

/** Throws if a round breaks a guarantee. Returns the names of the states that it has reached. */
export function checkRound(round) {
  const { calls, keys } = round;
  const failed = calls.find((call) => call.error !== undefined && !isExpectedError(call, round));
  if (failed) throw new Error(`the store's call at ${failed.start} has failed: ${failed.error}`);
  const inDoubt = calls.filter((call) => ['update', 'blind'].includes(call.mode) && call.seen !== undefined && isUnknown(call));
  const subsets = inDoubt.reduce((sets, call) => sets.flatMap((set) => [set, [...set, call]]), [[]]);
  const isExplained = (own) => isLinearizable(own, precedenceOf(round, mayOvertake));
  const applied = subsets.find((subset) => keys.every((key) => isExplained(callsOn(key, round, subset))));
  if (applied === undefined) throw new Error(`no permitted order explains the store's calls on ${keys.join(', ')}`);
  const byKey = keys.map((key) => callsOn(key, round, applied));
  const passes = (b, a) => isEarlier(a, b) && mayOvertake(a, b) && keepsPlace(a, round) && b.end < a.end;
  const passesHeld = (b) => calls.some((a) => passes(b, a) && (a.key === b.key || !keys.includes(b.key)));
  const inCallOrder = precedenceOf(round, () => false);
  const states = {
    'a call beside a held one': calls.some((call) => keys.includes(call.key) && passesHeld(call)),
    'a listing beside a held call': calls.some((call) => isListing(call) && passesHeld(call)),
    'a close beside a held call': calls.some((call) => call.method === 'close' && passesHeld(call)),
    'an overtaking call': byKey.some((own) => !isLinearizable(own, inCallOrder)),
    'a reset of the caller': calls.some(({ end }) => end === undefined),
    'a failed call': calls.some((call) => call.end !== undefined && isUnknown(call)),
    'a reset after a commit': round.isCommitInterrupted,
    'a transaction in doubt': inDoubt.length > 0,
    'a transaction beside a held call': calls.some((call) => call.method === 'transaction' && passesHeld(call)),
    'reordered RPCs': round.isReordered,
  };
  return Object.keys(states).filter((name) => states[name]);
}
