// Failover among the tabs of the fake browser. tests/js/model/deployments/tabs.mjs has the randomized test.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { browserOf, loadPackage } from '../../support/fake-browser.mjs';

const { Snowglobe } = await loadPackage();

const TABLE = {
  TableName: 'Counters',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
};

const ABORT_RULES = ['any', 'last', 'none'];

/** Opens the database in a tab. */
async function open(tab, options) {
  const db = await tab.run(() => Snowglobe.open({ name: 'shop', storage: 'indexeddb', seed: 1, ...options }));
  const doc = db.documentClient();
  const add = (id) =>
    tab.run(() =>
      doc
        .update({
          TableName: 'Counters',
          Key: { id },
          UpdateExpression: 'ADD n :one',
          ExpressionAttributeValues: { ':one': 1 },
          ReturnValues: 'UPDATED_NEW',
        })
        .then(({ Attributes }) => Attributes.n),
    );
  return { tab, db, doc, add };
}

/** Tabs of a browser, with the table. The first one is the owner, and the others wait for that in their order. */
async function openAll(seed, count, options, behaviour) {
  const browser = Object.assign(browserOf(seed), behaviour);
  const pages = [];
  for (let n = 0; n < count; n += 1) {
    pages.push(await browser.until(open(browser.tab(`tab ${n}`), options)));
    if (n === 0) await browser.until(pages[0].tab.run(() => pages[0].db.createTable(TABLE)));
  }
  return { browser, pages };
}

test('a worker that returns from the back/forward cache while the storage fails does not serve a stale read', async () => {
  for (let seed = 0; seed < 8; seed += 1) {
    const browser = browserOf(seed);
    const worker = await browser.until(open(Object.assign(browser.tab('worker'), { isWorker: true })));
    await browser.until(worker.tab.run(() => worker.db.createTable(TABLE)));
    const page = await browser.until(open(browser.tab('page')));
    assert.equal(await browser.until(worker.add('a')), 1);
    const read = () => worker.tab.run(() => worker.doc.get({ TableName: 'Counters', Key: { id: 'a' }, ConsistentRead: true }));
    // The outage begins before it leaves, so its next check fails without retries, ahead of its heartbeat.
    await browser.pass(300);
    browser.isStorageDown = () => true;
    assert.equal((await browser.until(read())).Item.n, 1);
    await browser.until(worker.tab.hide());
    browser.isStorageDown = () => false;
    assert.equal(await browser.until(page.add('a')), 2);
    await browser.pass(20_000);
    browser.isStorageDown = () => true;
    assert.equal((await browser.until(worker.tab.show().then(read))).Item.n, 2, `seed ${seed}`);
  }
});

test("a follower's close() completes its flush, also if the leader is frozen or has ended", async () => {
  for (const fault of [undefined, 'freeze', 'kill']) {
    const { browser, pages } = await openAll(1, 2, { durability: 'relaxed' });
    const [leader, { tab, db, add }] = pages;
    await browser.until(add('n'));
    if (fault) leader.tab[fault]();
    await browser.until(tab.run(() => Promise.all([db.flush(), db.close()])));
    if (!fault) leader.tab.kill();
    const next = await browser.until(open(browser.tab('next')));
    // A failover may lose the relaxed write before the flush.
    assert.ok((fault ? [1, 2] : [2]).includes(await browser.until(next.add('n'))));
  }
});

test('a tab that cannot open the database leaves it to the next one, and goes on as its guest', async () => {
  const { browser, pages } = await openAll(1, 3);
  const [first, second, third] = pages;
  second.tab.hasNoStorage = true;
  first.tab.kill();
  const counted = [second, third].map((page) => page.add('n'));
  assert.deepEqual((await browser.until(Promise.all(counted))).sort(), [1, 2]);
  // Its storage works again. The other one is gone, too.
  second.tab.hasNoStorage = false;
  await browser.pass(10_000);
  third.tab.kill();
  assert.equal(await browser.until(second.add('n')), 3);
});

test('a follower accepts a leader that was opened after the clock was set back', async (t) => {
  const { browser, pages } = await openAll(1, 2);
  const [first, follower] = pages;
  // It cannot take over instead.
  follower.tab.hasNoStorage = true;
  first.tab.kill();
  const { now } = Date;
  t.mock.method(Date, 'now', () => now() - 60_000);
  const leader = await browser.until(open(browser.tab('later')));
  assert.equal(await browser.until(leader.add('n')), 1);
  assert.equal(await browser.until(follower.add('n')), 2);
});

test('a short storage failure during a failover fails no request', async () => {
  const { browser, pages } = await openAll(1, 2);
  const [first, second] = pages;
  second.tab.hasNoStorage = true;
  first.tab.kill();
  const added = second.add('n');
  await browser.pass(1_000);
  second.tab.hasNoStorage = false;
  assert.equal(await browser.until(added), 1);
});

test('a tab that restores a snapshot for long is not robbed', async () => {
  const { browser, pages } = await openAll(1, 1);
  const [{ tab, db, add }] = pages;
  await browser.until(add('n'));
  const snapshot = await browser.until(tab.run(() => db.snapshot()));
  const options = { name: 'copy', storage: 'indexeddb', seed: 1 };
  browser.isStorageBusy = true;
  const restoring = tab.run(() => Snowglobe.restore(snapshot, options));
  await browser.pass(0);
  const opening = open(browser.tab('other'), options);
  await browser.pass(20_000);
  browser.isStorageBusy = false;
  await browser.until(restoring);
  const other = await browser.until(opening);
  assert.equal(await browser.until(other.add('n')), 2);
});

test('a tab is frozen at any moment while it opens the database: another one can open it', async () => {
  let wasOpen = false;
  for (let steps = 0; !wasOpen; steps += 1) {
    const browser = browserOf(steps);
    const first = browser.tab('first');
    let isOpen = false;
    const opening = open(first).then(() => {
      isOpen = true;
    });
    for (let step = 0; step < steps; step += 1) await browser.step(browser.now);
    first.freeze();
    wasOpen = isOpen;
    const { tab, db, add } = await browser.until(open(browser.tab('second')), `opening after ${steps} steps`);
    await browser.until(tab.run(() => db.createTable(TABLE)));
    first.thaw();
    await browser.until(opening);
    assert.equal(await browser.until(add('n')), 1);
  }
});

test('a live query that has ended is not followed again by later owners', async () => {
  const { browser, pages } = await openAll(1, 2);
  const ended = pages.map(({ tab, db }) =>
    tab.run(() => new Promise((resolve) => db.live({ TableName: 'Counters' }, () => {}, resolve))),
  );
  await browser.pass(1_000);
  const [{ tab, db }] = pages;
  await browser.until(tab.run(() => db.deleteTable({ TableName: 'Counters' })));
  for (const error of await browser.until(Promise.all(ended))) assert.equal(error.name, 'ResourceNotFoundException');
  for (const page of pages) assert.equal(page.db.backend.liveQueries.size, 0);
});

test('a tab is opened with the former key at any moment of its change: it is refused, or can take over', async () => {
  const keyOf = (byte) => new Uint8Array(32).fill(byte);
  const outcomes = new Set();
  for (let seed = 0; seed < 12; seed += 1) {
    const { browser, pages } = await openAll(seed, 1, { encryptionKey: keyOf(1) });
    const [{ tab, db }] = pages;
    const opening = open(browser.tab('second'), { encryptionKey: keyOf(1) });
    opening.catch(() => {});
    for (let step = 0; step < seed * 2; step += 1) await browser.step(browser.now);
    await browser.until(tab.run(() => db.changeKey(keyOf(2))));
    const second = await browser.until(opening).catch((error) => error.reason);
    outcomes.add(typeof second);
    if (second === 'key') continue;
    tab.kill();
    assert.equal(await browser.until(second.add('n')), 1, `seed ${seed}`);
  }
  assert.deepEqual([...outcomes].sort(), ['object', 'string']);
});

test('a change of the key is interrupted at any moment: the next owner can open the database', async () => {
  const keyOf = (byte) => new Uint8Array(32).fill(byte);
  for (let steps = 0; ; steps += 1) {
    const { browser, pages } = await openAll(steps, 2, { encryptionKey: keyOf(1) });
    const [first, second] = pages;
    let isChanged = false;
    const change = first.tab.run(() => first.db.changeKey(keyOf(2)));
    change.then(() => {
      isChanged = true;
    });
    for (let step = 0; step < steps; step += 1) await browser.step(browser.now);
    first.tab.kill();
    assert.equal(await browser.until(second.add('n')), 1, `after ${steps} steps`);
    if (isChanged) break;
  }
});

test('a tab with a key list rotates the key, as leader or follower, and a tab with the previous key can take over', async () => {
  const keyOf = (byte) => new Uint8Array(32).fill(byte);
  const { browser, pages } = await openAll(1, 2, { encryptionKey: keyOf(1) });
  const openWith = (...bytes) => browser.until(open(browser.tab(`keys ${bytes}`), { encryptionKey: bytes.map(keyOf) }));
  (await openWith(2, 1)).tab.kill();
  await assert.rejects(openWith(1), { reason: 'key' });
  pages[0].tab.kill();
  assert.equal(await browser.until(pages[1].add('n')), 1);
  pages[1].tab.kill();
  (await openWith(3, 2)).tab.kill();
  assert.equal(await browser.until((await openWith(3)).add('n')), 2);
});

const counterOf = ({ tab, doc }) =>
  tab.run(() => doc.get({ TableName: 'Counters', Key: { id: 'n' }, ConsistentRead: true })).then(({ Item }) => Item?.n);

/** The owner is frozen, and the second tab takes over and counts to 1. */
async function takenOver(seed, options, behaviour) {
  const { browser, pages } = await openAll(seed, 2, options, behaviour);
  // With 'relaxed', the table is stored a moment later.
  await browser.pass(1_000);
  pages[0].tab.freeze();
  assert.equal(await browser.until(pages[1].add('n')), 1);
  return { browser, former: pages[0], owner: pages[1] };
}

describe('a former owner', () => {
  for (const abortRule of ABORT_RULES) {
    for (const durability of ['strict', 'relaxed']) {
      test(`sends its calls to the new owner in their order: ${durability}, ${abortRule} failure aborts`, async () => {
        const { browser, former } = await takenOver(1, { durability }, { abortRule });
        const calls = [counterOf(former), former.add('n'), former.add('n'), counterOf(former)];
        former.tab.thaw();
        await browser.step();
        calls.push(former.add('n'));
        assert.deepEqual(await browser.until(Promise.all(calls)), [1, 2, 3, 3, 4]);
        assert.deepEqual(browser.staleWrites, []);
      });
    }
  }

  test('sends HTTP requests, failed conditions, snapshots and forks to the new owner', async () => {
    const { browser, former } = await takenOver(1);
    const { tab, db, doc } = former;
    const headers = { 'x-amz-target': 'DynamoDB_20120810.PutItem', 'content-type': 'application/x-amz-json-1.0' };
    const body = new TextEncoder().encode(JSON.stringify({ TableName: 'Counters', Item: { id: { S: 'http' } } }));
    const calls = tab.run(() => [
      db.httpEndpoint().exchange({ method: 'POST', path: '/', headers, body }),
      doc.put({ TableName: 'Counters', Item: { id: 'n', n: 7 }, ConditionExpression: 'attribute_exists(n)' }),
      db.snapshot(),
      db.fork(),
    ]);
    tab.thaw();
    const [response, , snapshot, fork] = await browser.until(Promise.all(calls));
    assert.equal(response.status, 200);
    assert.equal(await browser.until(counterOf(former)), 7);
    assert.equal((await browser.until(tab.run(() => doc.scan({ TableName: 'Counters' })))).Count, 2);
    const copy = await browser.until(tab.run(() => Snowglobe.restore(snapshot, { storage: 'memory' })));
    // The former owner's own engine has no such item.
    for (const database of [copy, fork]) {
      assert.ok((await database.getItem({ TableName: 'Counters', Key: { id: { S: 'n' } } })).Item);
    }
  });

  test('sends a call that waits for the simulated network to the new owner', async () => {
    const { browser, former } = await takenOver(1);
    former.tab.run(() => former.db.cluster.setNetwork({ latencyMs: [50, 50] }));
    const added = former.add('n');
    former.tab.thaw();
    assert.equal(await browser.until(added), 2);
    assert.equal(await browser.until(counterOf(former)), 2);
  });

  test('reports relaxed writes that it had acknowledged and not stored', async () => {
    const { browser, pages } = await openAll(1, 2, { durability: 'relaxed' });
    const [former, owner] = pages;
    const flush = () => former.tab.run(() => former.db.flush());
    await browser.until(flush());
    const events = [];
    former.db.on('storage', ({ state, reason }) => events.push(reason ?? state));
    await browser.pass(1_000);
    const lost = former.add('lost');
    // Enough for an ownership check, and less than the delay after which relaxed writes are stored.
    await browser.pass(50);
    assert.equal(await lost, 1);
    former.tab.freeze();
    await browser.until(owner.add('n'));
    former.tab.thaw();
    await assert.rejects(browser.until(flush()), { name: 'StorageError', reason: 'taken' });
    assert.deepEqual(events, ['taken', 'saved']);
    await browser.until(flush());
  });

  test('cannot write after any number of later owners, which leave a bounded number of marks', async () => {
    const { browser, former, owner } = await takenOver(1, {}, { abortRule: 'last' });
    const sizes = new Set();
    let last = owner;
    for (let n = 2; n <= 30; n += 1) {
      last.tab.kill();
      last = await browser.until(open(browser.tab(`owner ${n}`)));
      assert.equal(await browser.until(last.add('n')), n);
      if (n > 10) sizes.add([...browser.databases.get('snowglobe:shop').keys()].filter((key) => key < '\x01').length);
    }
    assert.equal(sizes.size, 1);
    const added = former.add('n');
    former.tab.thaw();
    assert.equal(await browser.until(added), 31);
    assert.deepEqual(browser.staleWrites, []);
  });

  test('serves no stale read if it is replaced within a second', async () => {
    for (const hasLocks of [true, false]) {
      const browser = Object.assign(browserOf(1), { hasLocks });
      const former = await browser.until(
        open(Object.assign(browser.tab('former'), { isWorker: hasLocks }), { template: TABLE }),
      );
      // Unlike `until`, `pass` does not run on to the next timer.
      await Promise.all([former.add('other'), browser.pass(100)]);
      await former.tab[hasLocks ? 'hide' : 'freeze']();
      await Promise.all([open(browser.tab('next')).then(({ add }) => add('n')), browser.pass(700)]);
      await former.tab[hasLocks ? 'show' : 'thaw']();
      assert.equal(await browser.until(counterOf(former)), 1);
    }
  });

  test('cannot write without Web Locks', async () => {
    const { browser, former } = await takenOver(1, {}, { hasLocks: false });
    const added = former.add('n');
    former.tab.thaw();
    assert.equal(await browser.until(added), 2);
    assert.deepEqual(browser.staleWrites, []);
  });
});

describe('while a leader that is closing waits for its last write', () => {
  async function whileClosing(work) {
    const { browser, pages } = await openAll(1, 2);
    const [leader, follower] = pages;
    browser.isStorageBusy = true;
    const added = leader.add('n');
    const closed = leader.tab.run(() => leader.db.close());
    const outcome = work(browser, follower);
    await browser.pass(1_500);
    browser.isStorageBusy = false;
    assert.equal(await browser.until(added), 1);
    await browser.until(closed);
    return browser.until(outcome);
  }

  test('a new tab waits for the next leader', async () => {
    assert.equal(await whileClosing((browser) => open(browser.tab('new')).then(({ add }) => add('n'))), 2);
  });

  test("a follower's control method goes to the next leader", async () => {
    const snapshot = await whileClosing((_, { tab, db }) => tab.run(() => db.snapshot()));
    const copy = await Snowglobe.restore(snapshot, { storage: 'memory' });
    assert.equal((await copy.scan({ TableName: 'Counters' })).Count, 1);
    await copy.close();
  });
});

test('a connection is lost at any moment of a write: it is stored once', async () => {
  for (const abortRule of ABORT_RULES) {
    for (let steps = 0; steps < 4; steps += 1) {
      const { browser, pages } = await openAll(steps, 2, {}, { abortRule });
      pages[0].tab.kill();
      await browser.pass(1_000);
      // The first write begins a journal value, and the second one appends to it.
      for (const n of [1, 2]) {
        const added = pages[1].add('n');
        for (let step = 0; step < steps; step += 1) await browser.step(browser.now);
        pages[1].tab.loseConnections();
        assert.equal(await browser.until(added), n);
      }
      pages[1].tab.kill();
      assert.equal(await browser.until(counterOf(await browser.until(open(browser.tab('next'))))), 2);
    }
  }
});

test('a write that is resent while its leader still executes it gets its response', async () => {
  const { browser, pages } = await openAll(1, 2, { cluster: { network: { latencyMs: [500, 500] } } });
  const added = pages[1].add('n');
  await browser.pass(100);
  await pages[1].tab.hide();
  await pages[1].tab.show();
  assert.deepEqual([await browser.until(added), await browser.until(pages[0].add('n'))], [1, 2]);
});

for (const fault of ['cannot open the database', 'cannot write']) {
  test(`a write whose response was lost is not reported as rejected if the next leader ${fault}`, async () => {
    const { browser, pages } = await openAll(1, 3);
    const [leader, next, sender] = pages;
    for (const { db } of pages) db.on('storage', () => {});
    // Renews the leader's lease, so that its next transaction is the write.
    await browser.until(leader.add('earlier'));
    const added = sender.add('n');
    browser.onTransaction = () => leader.tab.kill();
    if (fault === 'cannot write') {
      sender.tab.freeze();
      await browser.pass(1_000);
      browser.isFull = () => true;
      await assert.rejects(browser.until(next.add('other')));
      assert.equal(await browser.until(counterOf(next)), 1);
      sender.tab.thaw();
    } else next.tab.hasNoStorage = sender.tab.hasNoStorage = true;
    await assert.rejects(browser.until(added), { name: 'InternalServerError' });
    browser.isFull = () => false;
    assert.equal(await browser.until(open(browser.tab('last')).then(counterOf)), 1);
  });
}

test('a put that the browser rejects is not acknowledged, also if its transaction completes', async () => {
  const { browser, pages } = await openAll(1, 1, {}, { abortRule: 'last' });
  pages[0].db.on('storage', () => {});
  browser.isRejected = (key) => key.startsWith('shop/');
  await assert.rejects(browser.until(pages[0].add('n')), ({ cause }) => cause.reason === 'full');
});

test('a follower has metrics, faults and forks, and its control methods outlast a failover', async () => {
  const { browser, pages } = await openAll(1, 3, { encryptionKey: new Uint8Array(32) });
  const [leader, successor, { tab, db, add }] = pages;
  const run = (work) => browser.until(tab.run(work));
  const fault = await run(() => db.faults.next({ error: 'InternalServerError' }));
  await assert.rejects(browser.until(add('n')), { name: 'InternalServerError' });
  assert.equal(await run(() => fault.strikes), 1);
  assert.deepEqual((await (await run(() => db.fork())).listTables()).TableNames, ['Counters']);

  const events = [];
  tab.run(() => db.cluster.on('replicaDown', ({ zone }) => events.push(zone)));
  await run(() => db.cluster.kill('a'));
  leader.tab.kill();
  const asked = [successor, { tab, db }].map((page) => page.tab.run(() => page.db.cluster.leaderOf('Counters')));
  const [one, other] = await browser.until(Promise.all(asked));
  assert.deepEqual([one, other], Array(2).fill(successor.db.cluster.describe().partitions[0].leader));
  await run(() => db.cluster.kill('b'));
  assert.deepEqual(events, ['a', 'b']);
  await run(() => db.cluster.restart());

  // The new leader gives its first fault the same number.
  await run(() => db.faults.next({ error: 'ThrottlingException' }));
  await run(() => fault.clear());
  await assert.rejects(browser.until(add('n')), { name: 'ThrottlingException' });
});

test('a tab of a later release makes the leader resign, and the former leader tells its user to reload', async () => {
  const { browser, pages } = await openAll(1, 1);
  const later = browser.tab('later');
  later.run(() => {
    const everyone = new BroadcastChannel('snowglobe:shop');
    navigator.locks.request('snowglobe:shop', {}, () => new Promise(() => {}));
    everyone.addEventListener('message', ({ data: { snowglobe } }) => {
      const welcome = { kind: 'welcome', owner: Number.MAX_SAFE_INTEGER, protocol: 1_000 };
      if (snowglobe.kind === 'who')
        new BroadcastChannel(`snowglobe:shop:${snowglobe.from}`).postMessage({ snowglobe: welcome });
    });
    everyone.postMessage({ snowglobe: { kind: 'who', from: 1, protocol: 1_000 } });
  });
  await browser.pass(1_000);
  await assert.rejects(browser.until(pages[0].add('n')), { name: 'ServiceUnavailable', message: /Reload this page/ });
  await assert.rejects(browser.until(open(browser.tab('new'))), { name: 'StorageError', reason: 'newer' });
});

test('a read that hangs in the leader delays no other request, and all tabs learn of its timeout and of the recovery', async (t) => {
  const { browser, pages } = await openAll(1, 3, { cacheBytes: 0, readTimeoutMs: 5_000 });
  const [leader, follower] = pages;
  const states = pages.map(({ db }) => {
    const seen = [];
    db.on('storage', ({ state }) => seen.push(state));
    return seen;
  });
  await browser.until(leader.add('stored'));
  await browser.until(leader.tab.run(() => leader.db.compact()));
  await browser.until(leader.add('recent'));
  t.mock.method(leader.db.backend.local.storage, 'get', () => new Promise(() => {}), { times: 1 });
  const hung = follower.tab.run(() =>
    follower.doc.get({ TableName: 'Counters', Key: { id: 'stored' } }).catch((error) => error),
  );
  assert.equal(await browser.until(Promise.race([hung, follower.add('recent')])), 2);
  assert.match((await browser.until(hung)).cause.message, /timed out/);
  leader.tab.kill();
  assert.equal(await browser.until(pages[2].add('stored')), 2);
  assert.deepEqual(states.map(String), ['unreadable', 'unreadable,saved', 'unreadable,saved']);
});

const read = ({ tab, doc }) => tab.run(() => doc.get({ TableName: 'Counters', Key: { id: 'n' } })).then(({ Item }) => Item?.n);

/** Returns the values that a live query delivers. */
function follow({ tab, doc }) {
  const seen = [];
  tab.run(() => doc.live({ TableName: 'Counters', Key: { id: 'n' } }, ({ Item }) => seen.push(Item?.n)));
  return seen;
}

test('a connection that is lost for a second fails neither a write nor an opening', async () => {
  const { browser, pages } = await openAll(1, 1);
  const end = browser.now + 1_000;
  browser.isStorageDown = () => browser.now < end;
  const [count] = await browser.until(Promise.all([pages[0].add('n'), open(browser.tab('other'), { name: 'other' })]));
  assert.equal(count, 1);
});

test('a new live query alone replaces a frozen leader', async () => {
  const { browser, pages } = await openAll(1, 2);
  await browser.until(pages[0].add('n'));
  pages[0].tab.freeze();
  const seen = follow(pages[1]);
  await browser.pass(10_000);
  assert.deepEqual(seen, [1]);
});

test('a former leader whose storage fails serves no stale read', async () => {
  const { browser, pages } = await openAll(1, 2);
  const [first, second] = pages;
  first.tab.freeze();
  await browser.until(second.add('n'));
  first.tab.hasNoStorage = true;
  first.tab.loseConnections();
  first.tab.thaw();
  assert.equal(await browser.until(read(first)), 1);
});

for (const storage of ['indexeddb', 'opfs']) {
  test(`${storage}: the first write after an outage succeeds in any tab, and keeps its order`, async () => {
    const { browser, pages } = await openAll(1, 2, { storage });
    for (const { db } of pages) db.on('storage', () => {});
    for (const [at, page] of pages.entries()) {
      browser.isStorageDown = () => true;
      await assert.rejects(browser.until(page.add('other')), { name: 'InternalServerError' });
      await assert.rejects(browser.until(page.add('n')), { name: 'ServiceUnavailable' });
      browser.isStorageDown = () => false;
      assert.deepEqual(await browser.until(Promise.all([page.add('n'), read(page)])), [at + 1, at + 1]);
    }
  });

  test(`${storage}: tabs that share no locks settle on one leader`, async () => {
    const { browser, pages } = await openAll(1, 2, { storage });
    pages.push(await browser.until(open(Object.assign(browser.tab('later'), { lockPrefix: 'later ' }), { storage })));
    const seen = pages.map(follow);
    await browser.pass(15_000);
    for (const page of pages) await browser.until(page.add('n'));
    await browser.pass(5_000);
    const { messages } = browser;
    await browser.pass(5_000);
    assert.deepEqual([browser.messages, seen.map((values) => values.at(-1))], [messages, [3, 3, 3]]);
    for (const { tab } of pages.splice(0, 2)) tab.kill();
    assert.equal(await browser.until(pages[0].add('n')), 4);
  });
}

describe('on OPFS', () => {
  const OPFS = { storage: 'opfs' };

  test('a frozen leader makes the database busy until it resumes', async () => {
    const { browser, pages } = await openAll(1, 2, OPFS);
    const [[first, second], events] = [pages, []];
    const seen = follow(second);
    second.db.on('storage', ({ state, reason }) => events.push(reason ?? state));
    first.tab.freeze();
    const failures = (...calls) =>
      browser.until(
        Promise.all(calls.map((call) => call.catch(({ name, reason, cause }) => `${name} ${reason ?? cause.reason}`))),
      );
    assert.deepEqual(await failures(second.add('n'), read(second)), ['InternalServerError busy', 'ServiceUnavailable busy']);
    assert.deepEqual(await failures(second.add('n'), open(browser.tab('new'), OPFS)), [
      'ServiceUnavailable busy',
      'StorageError busy',
    ]);
    first.tab.thaw();
    assert.equal(await browser.until(second.add('n')), 1);
    await browser.pass(100);
    assert.deepEqual([events, seen.at(-1)], [['busy', 'saved'], 1]);
  });

  test('a frozen follower is passed over, and later leaves a new database alone', async () => {
    const { browser, pages } = await openAll(1, 3, OPFS);
    const [[first, second, third], events] = [pages, []];
    for (const { db } of pages) db.on('versionchange', ({ newVersion }) => events.push(newVersion));
    second.tab.freeze();
    first.tab.kill();
    assert.equal(await browser.until(third.add('n')), 1);
    await browser.until(third.tab.run(() => Snowglobe.delete({ name: 'shop', ...OPFS })));
    assert.equal(browser.files.size, 0);
    const next = await browser.until(open(browser.tab('next'), { ...OPFS, template: TABLE }));
    await browser.until(next.add('n'));
    next.tab.kill();
    second.tab.thaw();
    await browser.pass(5_000);
    assert.deepEqual([events, await browser.until(open(browser.tab('last'), OPFS).then(read))], [[null, null], 1]);
  });

  test('a handle that the browser closes is reopened, and lost relaxed writes are reported', async () => {
    const { browser, pages } = await openAll(1, 1, { ...OPFS, durability: 'relaxed' });
    const [{ tab, db, add }] = pages;
    db.on('storage', () => {});
    await browser.pass(1_000);
    await browser.until(add('n'));
    browser.files.get('shop').handle.close();
    await browser.pass(1_000);
    await assert.rejects(browser.until(tab.run(() => db.flush())), { reason: 'failed', message: /'relaxed'/ });
    assert.equal(await browser.until(add('n')), 1);
  });

  test('a leader that cannot store its relaxed writes keeps them through a freeze', async () => {
    const { browser, pages } = await openAll(1, 1, { ...OPFS, durability: 'relaxed' });
    const [{ tab, db, add }] = pages;
    db.on('storage', () => {});
    await browser.until(add('n'));
    browser.isStorageDown = () => true;
    tab.run(() => db.opened.setFrozen(true));
    await browser.pass(1_000);
    browser.isStorageDown = () => false;
    assert.equal(await browser.until(add('n')), 2);
  });

  /** Returns when a new tab has created the file again, after the site's data was cleared. It gets no access handle until `release()`. */
  async function reopenCleared() {
    const { browser, pages } = await openAll(1, 1, OPFS);
    const [[former], events, blocker] = [pages, [], browser.tab('blocker')];
    former.db.on('storage', () => {});
    former.db.on('versionchange', ({ newVersion }) => events.push(newVersion));
    await browser.until(former.add('n'));
    await browser.pass(100);
    former.tab.freeze();
    browser.files.clearSiteData();
    const tab = Object.assign(browser.tab('next'), { lockPrefix: 'next ' });
    const opening = open(tab, { ...OPFS, template: TABLE });
    while (browser.files.size === 0) await browser.step();
    browser.files.get('shop').owner = blocker;
    former.tab.thaw();
    return { browser, former, events, tab, opening, release: () => blocker.kill() };
  }

  test('a tab that is creating a cleared database again does not follow the former leader', async () => {
    const { browser, events, opening, release } = await reopenCleared();
    const added = opening.then(({ add }) => add('n'));
    await browser.pass(500);
    release();
    assert.deepEqual([await browser.until(added), events], [1, [null]]);
  });

  test('a leader acknowledges no write to a cleared file whose successor was never opened', async () => {
    const { browser, former, events, tab } = await reopenCleared();
    tab.kill();
    await browser.pass(100);
    await assert.rejects(browser.until(former.add('n')));
    assert.deepEqual(events, [null]);
  });

  test('a leader acknowledges no write to a file that was cleared while it was frozen in a check', async () => {
    for (let steps = 0; steps < 6; steps += 1) {
      const { browser, pages } = await openAll(1, 1, OPFS);
      const [leader] = pages;
      await browser.pass(100);
      leader.add('before').catch(() => {});
      for (let step = 0; step < steps; step += 1) await browser.step();
      leader.tab.freeze();
      await browser.pass(50);
      browser.files.clearSiteData();
      await browser.pass(50);
      leader.tab.thaw();
      await assert.rejects(browser.until(leader.add('after')), Error, `after ${steps} steps`);
    }
  });

  test('a leader that resumes waits for the announcement that its cleared file exists again', async () => {
    const { browser, pages } = await openAll(1, 1, OPFS);
    const [former] = pages;
    await browser.until(former.add('n'));
    await browser.pass(100);
    former.tab.freeze();
    browser.files.clearSiteData();
    const { later } = browser;
    // The messages for it arrive after its check of the path.
    const delayed = [];
    browser.later = (lane, ...event) =>
      lane.tab === former.tab && lane.postMessage ? delayed.push([lane, ...event]) : later.call(browser, lane, ...event);
    const next = Object.assign(browser.tab('next'), { lockPrefix: 'next ' });
    await browser.until(open(next, { ...OPFS, template: TABLE }));
    next.kill();
    await browser.pass(2_000);
    former.tab.thaw();
    const rejected = assert.rejects(former.add('n'));
    await browser.pass(30);
    for (const event of delayed) later.call(browser, ...event);
    await browser.until(rejected);
  });

  test('a leader that was not frozen responds after an idle time without that wait', async () => {
    const { browser, pages } = await openAll(1, 1, OPFS);
    await browser.pass(10_500);
    const start = browser.now;
    const ms = await browser.until(pages[0].add('n').then(() => browser.now - start));
    assert.ok(ms < 30, `${ms} ms`);
  });

  test('a deletion is committed before any handler runs', async () => {
    const { browser, pages } = await openAll(1, 2, OPFS);
    for (const { db } of pages) db.on('versionchange', () => pages.map(({ tab }) => tab.kill()));
    void pages[1].tab.run(() => Snowglobe.delete({ name: 'shop', ...OPFS }));
    await browser.pass(1_000);
    await assert.rejects(browser.until(open(browser.tab('next'), OPFS).then(read)), { name: 'ResourceNotFoundException' });
  });
});

test('a retry that the deduplication cache has evicted reports an unknown outcome, and later retries succeed', async () => {
  const { browser, pages } = await openAll(1, 2);
  const [leader, follower] = pages;
  // The response is lost, as it is when a leader ends right after its commit.
  const { backend } = follower.db;
  backend.receive = () => {};
  const outcome = follower.add('n').catch(({ name }) => name);
  await browser.pass(500);
  await follower.tab.freeze();
  for (let count = 0; count < 100; count += 1) {
    const other = await browser.until(open(browser.tab(`other ${count}`)));
    await browser.until(other.add('other'));
    other.tab.kill();
  }
  leader.tab.kill();
  delete backend.receive;
  await follower.tab.thaw();
  assert.equal(await browser.until(outcome), 'InternalServerError');
  const last = await browser.until(open(browser.tab('last')));
  const added = last.add('n');
  follower.tab.kill();
  assert.equal(await browser.until(added), 2);
});
