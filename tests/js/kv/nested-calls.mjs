// Calls on a store around the functions of its transactions and updates. It runs on every host, and returns what each call did.

const pause = () => new Promise((resolve) => setTimeout(resolve));

const outcomeOf = (call) =>
  call.then(
    () => 'allowed',
    (error) => (error instanceof TypeError && /Use tx/.test(error.message) ? 'rejected' : String(error)),
  );

/** @param open returns another store on the same table at each call */
export async function nestedCalls(open) {
  const kv = open();
  const pay = (store = kv) => outcomeOf(store.increment('paid'));
  const beforeAwait = await kv.transaction(() => pay());
  const secondStore = await kv.transaction(() => pay(open()));
  const inUpdate = await kv.update('outcome', () => pay());
  const afterRead = await kv.transaction(async (tx) => {
    await tx.get('order');
    return pay();
  });
  const afterTimer = await kv.transaction(async () => {
    await pause();
    return pay();
  });
  const inTimer = await kv.transaction(() => new Promise((resolve) => setTimeout(() => resolve(pay()))));
  const { later } = await kv.transaction(async () => ({ later: pause().then(() => pay()) }));
  const outliving = await later;

  let wake;
  const beside = new Promise((resolve) => (wake = resolve)).then(() => pay());
  const fromTimer = pause().then(() => pay());
  const [otherCaller, otherTimer] = await kv.transaction(() => wake() ?? Promise.all([beside, fromTimer]));
  const outcomes = { beforeAwait, secondStore, inUpdate, afterRead, afterTimer, inTimer, outliving, otherCaller, otherTimer };
  return { ...outcomes, paid: await kv.take('paid') };
}

/** @param hasContext whether the host has `AsyncLocalStorage` */
export function expectedOutcomes(hasContext) {
  const late = hasContext ? 'rejected' : 'allowed';
  return {
    ...{ beforeAwait: 'rejected', secondStore: 'rejected', inUpdate: 'rejected' },
    ...{ afterRead: late, afterTimer: late, inTimer: late },
    ...{ outliving: 'allowed', otherCaller: 'allowed', otherTimer: 'allowed' },
    paid: hasContext ? 3 : 6,
  };
}
