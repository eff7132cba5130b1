// The reference for call order: an in-memory database that executes one call at a time. It reads no storage, so it schedules nothing.
//
// A history is a list of calls. Each has a `state`:
//
//   'done'     It has a `result`, which may be an error that does not depend on the storage.
//   'failed'   A storage read has failed it. It must have no effect.
//   'aborted'  It takes effect at its place in the order, or never.
//   'pending'  It had no response at the crash.
//
// A call with `isUnchecked` changes no data, and its result is not compared.

import { isDeepStrictEqual } from 'node:util';
import { range, targetOf } from './calls.mjs';

export const resultOfError = ({ name, CancellationReasons }) => ({
  error: name,
  reasons: CancellationReasons?.map(({ Code }) => Code),
});

export const show = (value) => JSON.stringify(value, (name, member) => (name === 'padding' ? undefined : member));

function difference(actual, expected, path) {
  if (isDeepStrictEqual(actual, expected)) return undefined;
  const areAlike = actual instanceof Object && expected instanceof Object && actual.error === expected.error;
  const name =
    areAlike && Object.keys({ ...actual, ...expected }).find((one) => !isDeepStrictEqual(actual[one], expected[one]));
  return name
    ? difference(actual[name], expected[name], `${path}.${name}`)
    : `${path} is ${show(actual)}, expected ${show(expected)}`;
}

const subsetsOf = (list) => range(2 ** list.length).map((bits) => list.filter((_, at) => (bits >> at) & 1));

/**
 * The sequences of calls that may have been executed, and have survived the crash if there was one. With strict durability, every response
 * must also agree with the writes that have survived. Each sequence comes before its prefixes.
 */
function* executionsOf(history, mayLoseAcknowledged) {
  const calls = history.filter(({ state, isWrite }) => state === 'done' || (isWrite && state !== 'failed'));
  const isStored = ({ state, isFlush, isWrite, result }) =>
    state === 'done' && (isFlush || (isWrite && !result.error && !mayLoseAcknowledged));
  const mayBeLost = ({ state }) => mayLoseAcknowledged || state !== 'done';
  for (const dropped of subsetsOf(calls.filter(({ state }) => state === 'aborted'))) {
    const executed = calls.filter((call) => !dropped.includes(call));
    yield { calls: executed, dropped: dropped.length, lost: 0 };
    for (let end = executed.findLastIndex(isStored) + 1; end < executed.length; end += 1) {
      if (!executed[end].isWrite || !mayBeLost(executed[end])) continue;
      const kept = executed.filter((call, at) => at < end || !mayBeLost(call));
      yield { calls: kept, dropped: dropped.length, lost: executed.length - kept.length };
    }
  }
}

export class Reference {
  #Snowglobe;
  #db;

  constructor(Snowglobe, db) {
    this.#Snowglobe = Snowglobe;
    this.#db = db;
  }

  async apply(calls) {
    for (const { send, input } of calls) await send({ db: this.#db, doc: this.#db.documentClient() }, input);
  }

  /**
   * Finds an execution in call order that gives the results of `history` and then those of `audit`, and continues from its state. Returns
   * `{ dropped, lost }`, the numbers of calls that an abort and the crash have removed.
   *
   * @throws the first wrong result of the execution that explains the most
   */
  async check(history, audit, { hasCrashed = false, isRelaxed = false } = {}) {
    const order = [...history, ...audit];
    let closest = { at: -1 };
    let isOrdered;
    for (const { calls, dropped, lost } of executionsOf(history, hasCrashed && isRelaxed)) {
      // A write that the crash has lost must still have been visible to the calls after it.
      if (lost > 0 && !(hasCrashed && isOrdered)) continue;
      const fork = await this.#db.fork();
      const mismatch = await this.#replay(fork, [...calls, ...audit]);
      await (mismatch ? fork : this.#db).close();
      if (mismatch === undefined) {
        this.#db = fork;
        return { dropped, lost };
      }
      const at = order.indexOf(mismatch.call);
      if (lost === 0) isOrdered = at >= history.length;
      if (at > closest.at) closest = { ...mismatch, at };
    }
    const { at, call, wrong } = closest;
    const where =
      at < history.length
        ? `call ${at} is out of order`
        : hasCrashed
          ? 'the crash has kept no prefix'
          : 'the final state is wrong';
    throw new Error(`${where}: ${wrong}, in ${call.name} ${show(call.input)}`);
  }

  async #replay(db, calls) {
    const target = await targetOf(db, this.#Snowglobe);
    for (const call of calls.filter(({ isUnchecked }) => !isUnchecked)) {
      const expected = await call.send(target, call.input).catch(resultOfError);
      const wrong = call.state === 'done' && difference(call.result, expected, 'result');
      if (wrong) return { call, wrong };
    }
  }

  close() {
    return this.#db.close();
  }
}
