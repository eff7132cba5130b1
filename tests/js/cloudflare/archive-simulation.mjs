// One seeded history of an archived database on simulated objects. It copies the bucket at random moments, restores the copies, and checks
// the five guarantees of docs/reference/archive.md.

import assert from 'node:assert/strict';
import { accountOf, audit, readBooks, scanAll, TEMPLATE, tableOf, transferOf } from '../../support/ledger.mjs';
import { host } from '../model/host.mjs';
import { generator } from '../support/random.mjs';
import { ArchivedShop, DAY_MS, restore } from './archive-support.mjs';
import { running } from './simulated-isolate.mjs';
import { sleep, time } from './simulated-object.mjs';
import { range } from './spread-support.mjs';

const ACCOUNTS = 16;
const NEVER = Number.POSITIVE_INFINITY;
/** The bucket calls of an upload, and the messages that end a transaction. */
const UPLOAD_MS = 500;
const EXPECTED = /^(InternalServerError|ServiceUnavailable|(Transaction\w+|Resource(NotFound|InUse))Exception)$/;

Date.now = () => host.now + (running.getStore()?.object.skewMs ?? 0);

/** The simulated host keeps alarms on the true clock. */
function skewClock(object, skewMs) {
  const { application } = object;
  object.skewMs = skewMs;
  object.application = (instance) => {
    const { storage } = instance.ctx;
    const { getAlarm, setAlarm } = storage;
    storage.getAlarm = () => getAlarm().then((at) => at && at + skewMs);
    storage.setAlarm = (at) => running.run(undefined, () => setAlarm(at - skewMs));
    return application(instance);
  };
}

/** Resolves with undefined if a fault has made it fail. */
const attempt = (request) =>
  request.then(
    (response) => response ?? true,
    (error) => (EXPECTED.test(error.name) ? undefined : Promise.reject(error)),
  );

export class History {
  /** The events that it has covered. */
  seen = new Set();
  /** Each has its ledger entry, and the true times at which it was sent and acknowledged. */
  #transfers = [];
  /** Tables that come and go. While one exists, transfers also write to it. */
  #extras = [];
  /** Each has a copy of the bucket, the keys, a time to restore, and the time before which it must have all acknowledged writes. */
  #samples = [];
  #backups = [];

  constructor(seed) {
    host.reset(seed);
    this.random = generator(seed);
    const { pick, below } = this.random;
    this.skewMs = pick([0, 300, 5_000]);
    this.intervalMs = pick([1_000, 3_000, 10_000]);
    this.shop = new ArchivedShop({
      template: TEMPLATE,
      splitBytes: seed % 5 === 0 ? undefined : pick([4_000, 8_000]),
      archive: { intervalMs: this.intervalMs, days: 1 },
      options: { encryptionKey: seed % 2 === 0 ? [new Uint8Array(32).fill(1)] : undefined },
    });
    this.shop.setUp = (object) => skewClock(object, below(2 * this.skewMs + 1) - this.skewMs);
  }

  async run() {
    const { shop, random } = this;
    const { options } = shop.members;
    const isAddedLater = random.below(3) === 0;
    if (isAddedLater) shop.members.options = { ...options, archive: undefined };
    for (const id of range(0, ACCOUNTS)) await shop.wait(shop.doc.put({ TableName: 'Accounts', Item: accountOf(id) }));
    if (isAddedLater) {
      await this.#traffic(25);
      await shop.deploy({ options });
      this.seen.add('added later');
    }
    await shop.wait(shop.db.flushArchive());
    for (let day = 0; day < 2; day += 1) {
      await shop.root.advance(2 * this.skewMs);
      await this.#day();
      await shop.root.advance(2 * DAY_MS);
    }
    // This run of retention deletes what the second day's has moved out of the window.
    await shop.wait(shop.db.flushArchive());
    await shop.untilAsleep();
    this.#sample(time.now, undefined, true);
    await shop.wait(this.#check(this.#samples.pop()));
    this.#inspectBucket();
    for (const backup of this.#backups.slice(0, 1)) await this.#checkBackup(backup);
    await shop.root.advance(35 * DAY_MS);
    assert.deepEqual(
      shop.objects.flatMap(({ disk }) => disk.alarm ?? []),
      [],
      'an idle shard has an alarm',
    );
  }

  async #day() {
    const { shop, random, skewMs } = this;
    const start = time.now;
    await this.#changeKeys(([key]) => [key.map((byte) => byte + 1), key]);
    this.#injectFaults();
    await this.#traffic(
      30,
      () => this.#disturb(),
      () => this.#changeCatalog(),
      () => this.#backUp(),
      () => this.#sample(start),
    );
    this.#heal();
    // Only the stored alarms can upload the rest.
    await shop.deploy({});
    await shop.untilAsleep();
    this.#sample(time.now, undefined, true);
    await this.#traffic(8, () => this.#sample(time.now - this.intervalMs - UPLOAD_MS));
    await shop.wait(shop.db.flushArchive());
    await this.#changeKeys(([key]) => [key]);
    const recent = this.#transfers.filter(({ sentAt }) => sentAt >= start);
    for (let count = 0; count < 5; count += 1) {
      const at = random.pick(recent).sentAt + random.below(30);
      this.#sample(at - skewMs, at, true);
    }
    await shop.root.advance(60_000);
    for (const sample of this.#samples.splice(0)) await shop.wait(this.#check(sample));
    this.#inspectBucket();
  }

  async #changeKeys(change) {
    const { options } = this.shop.members;
    if (options.encryptionKey === undefined) return;
    await this.shop.deploy({ options: { ...options, encryptionKey: change(options.encryptionKey) } });
    this.seen.add('key rotation');
  }

  #injectFaults() {
    const { shop } = this;
    const { next, pick, below } = this.random;
    const sometimes = (rate, faults) => () => (next() < rate ? pick(faults) : undefined);
    const bucketFault = sometimes(0.02, ['lose request', 'lose response']);
    shop.fault = sometimes(0.02, ['lose request', 'lose response', 'late request']);
    shop.storageFault = sometimes(0.002, ['crash', 'late crash']);
    shop.latencyMs = () => 1 + below(pick([5, 100]));
    shop.bucket.fault = (_method, _key, object) => (time.now < object.offlineUntil ? 'lose request' : bucketFault());
    shop.bucket.latencyMs = () => below(next() < 0.03 ? 5_000 : 30);
  }

  #heal() {
    const { shop } = this;
    shop.fault = shop.storageFault = shop.bucket.fault = () => undefined;
    shop.latencyMs = shop.bucket.latencyMs = () => 2;
  }

  /** Runs so many transfers, and meanwhile repeats each of the activities. */
  async #traffic(count, ...activities) {
    const end = this.#transfers.length + count;
    const repeat = async (activity, pauseMs) => {
      while (this.#transfers.length < end) await sleep(this.random.below(pauseMs)).then(activity);
    };
    const clients = range(0, 3).map(() => repeat(() => this.#transfer(), 8_000));
    await this.shop.wait(Promise.all([...clients, ...activities.map((activity) => repeat(activity, 12_000))]));
  }

  async #transfer() {
    const { below } = this.random;
    const from = below(ACCOUNTS);
    const extra = this.#extras.find(({ createdAt, deletedAt }) => createdAt < NEVER && deletedAt === NEVER)?.name ?? null;
    const id = this.#transfers.length;
    const entry = {
      id,
      from,
      to: (from + 1 + below(ACCOUNTS - 1)) % ACCOUNTS,
      amount: 1 + below(50),
      extra,
      memo: 'x'.repeat(200),
    };
    const transfer = { entry, sentAt: time.now, acknowledgedAt: NEVER };
    this.#transfers.push(transfer);
    const input = transferOf(entry);
    if (extra !== null) input.TransactItems.push({ Put: { TableName: extra, Item: { id } } });
    if (await attempt(this.shop.doc.transactWrite(input))) transfer.acknowledgedAt = time.now;
  }

  async #disturb() {
    const { pick, below } = this.random;
    const object = pick(this.shop.stored);
    // So little data would never get a second base.
    const uploadBase = ({ instance }) => instance.database.backend.session?.persistence.shipper.flush({ base: true });
    const kind = below(4);
    if (kind === 0) object.reset(pick(['crash', 'late crash']));
    else if (kind === 1) object.offlineUntil = time.now + below(20_000);
    else await object.callUntilReset(uploadBase).catch(() => {});
  }

  async #changeCatalog() {
    const { db } = this.shop;
    const last = this.#extras.at(-1);
    if (last?.deletedAt === NEVER) {
      if (this.random.below(2) === 0) return;
      last.deletedAt = time.now;
      if (await attempt(db.deleteTable({ TableName: last.name }))) last.goneAt = time.now;
      return;
    }
    const extra = { name: `Extra${this.#extras.length}`, createdAt: NEVER, deletedAt: NEVER, goneAt: NEVER };
    this.#extras.push(extra);
    if (await attempt(db.createTable(tableOf(extra.name)))) extra.createdAt = time.now;
  }

  async #backUp() {
    const { db } = this.shop;
    const calledAt = time.now;
    if (this.random.below(2) === 0) return;
    const response = await attempt(
      this.random.below(2) === 0 ? db.flushArchive() : db.createBackup({ TableName: 'Ledger', BackupName: 'ledger' }),
    );
    if (response === undefined) return;
    this.#sample(calledAt, undefined, true);
    if (response !== true) this.#backups.push({ ...response.BackupDetails, completeAt: calledAt, limit: time.now });
  }

  #sample(completeAt, at, isRequired = false) {
    const { bucket, members } = this.shop;
    if (!isRequired && this.random.below(2) === 0) return;
    const limit = at === undefined ? time.now : at + this.skewMs;
    this.#samples.push({ values: new Map(bucket.values), keys: members.options.encryptionKey, at, completeAt, limit });
  }

  #check(sample) {
    return restore(sample, async (doc, db) => {
      const books = await readBooks(doc);
      audit(books, ACCOUNTS);
      this.#checkLedger(books.ledger, sample);
      const { TableNames } = await db.listTables();
      for (const { name, createdAt, deletedAt, goneAt } of this.#extras) {
        const expected = books.ledger.filter(({ extra }) => extra === name).map(({ id }) => ({ id }));
        if (TableNames.includes(name)) {
          assert.ok(goneAt >= sample.completeAt, `${name} was deleted`);
          assert.deepEqual(await scanAll(doc, name), expected, `${name} differs from the ledger`);
          if (expected.length > 0) this.seen.add('new table');
        } else if (deletedAt <= sample.limit) this.seen.add('deleted table');
        else assert.ok(expected.length === 0 && createdAt >= sample.completeAt, `${name} is missing`);
      }
    });
  }

  #checkLedger(ledger, { completeAt, limit }) {
    const restored = new Set(ledger.map(({ id }) => id));
    for (const { entry, sentAt, acknowledgedAt } of this.#transfers) {
      if (restored.has(entry.id)) assert.ok(sentAt <= limit, `transfer ${entry.id} is ${sentAt - limit} ms too new`);
      else assert.ok(acknowledgedAt >= completeAt, `transfer ${entry.id} is missing after ${completeAt - acknowledgedAt} ms`);
    }
  }

  async #checkBackup(backup) {
    const { shop } = this;
    await shop.wait(shop.db.restoreTableFromBackup({ BackupArn: backup.BackupArn, TargetTableName: 'Restored' }));
    await shop.untilAsleep();
    this.#checkLedger(await shop.wait(scanAll(shop.doc, 'Restored')), backup);
    this.seen.add('backup');
  }

  #inspectBucket() {
    const { bucket, members, archivedShards } = this.shop;
    if (archivedShards.length >= 4) this.seen.add('splits');
    if (archivedShards.some((shard) => !bucket.keys.some((key) => key.endsWith(`/${shard}/log/000000000000`))))
      this.seen.add('retention');
    if (members.options.encryptionKey === undefined) return;
    for (const [key, value] of bucket.values)
      assert.doesNotMatch(Buffer.from(value).toString('latin1'), /Confidential|Ledger/, key);
  }
}
