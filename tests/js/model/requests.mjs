// What clients send. Each function sends one request, and reports its outcome to the model.

import { host } from './host.mjs';
import { tick } from './register.mjs';

/** Every item contains this, and an encrypted storage must not. */
export const PLAINTEXT = 'plaintext-marker';
export const INDEX = 'byGroup';
/** Few, so that requests conflict. */
export const KEYS = Array.from({ length: 10 }, (_, at) => `k${at}`);
export const CONFLICTS = ['TransactionConflictException', 'TransactionCanceledException', 'ReplicatedWriteConflictException'];
const NOT_FOUND = 'ResourceNotFoundException';
/** A token is valid for ten minutes. */
const RETRY_MS_MAX = 9 * 60_000;

/** A client of one table in one region of one process. */
export class Client {
  constructor(world, instance, table, region) {
    Object.assign(this, { world, instance, table, region, doc: instance.doc(region), TableName: table.name });
  }

  get isConnected() {
    return this.instance.isReady && this.instance.databases.has(this.region);
  }

  key() {
    return this.world.random.pick(KEYS);
  }

  keys(count) {
    return [...new Set(Array.from({ length: count }, () => this.key()))];
  }

  item(id, bytes = this.world.random.pick([0, 0, 0, 700])) {
    const { world } = this;
    const label = world.label();
    const item = { id, label, padding: world.compression.pad(`${PLAINTEXT} ${label}`, bytes) };
    if (world.chance(0.8)) item.category = `c${world.random.below(3)}`;
    if (this.table.hasTtl && world.chance(0.2)) item.expires = Math.floor(host.now / 1000) + world.random.pick([1, 4, 120]);
    return item;
  }

  put(id = this.key(), bytes = undefined) {
    const Item = this.item(id, bytes);
    return this.#write('put', Item.id, Item, { put: { Item, ReturnValues: 'ALL_OLD' } });
  }

  async putIfAbsent() {
    const Item = this.item(this.key());
    const condition = { ConditionExpression: 'attribute_not_exists(id)', ReturnValuesOnConditionCheckFailure: 'ALL_OLD' };
    const start = tick();
    const { error } = await this.#write('put if absent', Item.id, Item, { put: { Item, ...condition } });
    if (error?.name !== 'ConditionalCheckFailedException') return;
    const { label } = error.Item;
    const known = this.table.register(Item.id).versions.find((version) => version.label === (label.S ?? label));
    this.world.check(known !== undefined, `a condition failed on ${JSON.stringify(label)}, which was never written`);
    this.table.read('a failed condition', this.region, Item.id, known.item, start);
  }

  async update() {
    const { id, label } = this.item(this.key());
    const update = {
      Key: { id },
      UpdateExpression: 'SET label = :label REMOVE category, expires, padding',
      ExpressionAttributeValues: { ':label': label },
      ReturnValues: 'ALL_OLD',
    };
    await this.#write('update', id, { id, label }, { update });
  }

  delete(id = this.key()) {
    return this.#write('delete', id, undefined, { delete: { Key: { id }, ReturnValues: 'ALL_OLD' } });
  }

  /** Puts items of `bytes` each. Without a size, some of the keys are deleted. Returns whether it was acknowledged. */
  async batch(ids = this.keys(6), bytes = undefined) {
    const writes = ids.map((id) => (bytes === undefined && this.world.chance(0.2) ? [id] : [id, this.item(id, bytes)]));
    const requests = writes.map(([id, Item]) => (Item ? { PutRequest: { Item } } : { DeleteRequest: { Key: { id } } }));
    const versions = writes.map(([id, item]) => this.table.begin(this.region, id, item));
    const outcome = await this.#send('batch', versions, () =>
      this.doc.batchWrite({ RequestItems: { [this.TableName]: requests } }),
    );
    const unprocessed = outcome.value?.UnprocessedItems?.[this.TableName] ?? [];
    const left = unprocessed.map(({ PutRequest, DeleteRequest }) => (PutRequest?.Item ?? DeleteRequest.Key).id);
    // A batch is not atomic: an error does not say which of its writes were applied.
    if (outcome.isDone)
      this.#conclude(
        outcome,
        versions.filter(({ id }) => !left.includes(id)),
      );
    return outcome.isDone;
  }

  async transact() {
    const { TableName } = this;
    const items = this.keys(3).map((id) => this.item(id));
    const versions = items.map((item) => this.table.begin(this.region, item.id, item));
    this.table.transactions.push(versions);
    const TransactItems = items.map((Item) => ({ Put: { TableName, Item } }));
    this.#conclude(await this.#send('transaction', versions, () => this.doc.transactWrite({ TransactItems })), versions);
  }

  /** Adds 1 to two new items. However often it is sent, both are 1 or both are absent. */
  async transactWithToken() {
    const label = this.world.label();
    const versions = ['a', 'b'].map((side) => {
      const id = `${label}${side}`;
      return this.table.begin(this.region, id, { id, label, times: 1 });
    });
    this.table.transactions.push(versions);
    const TransactItems = versions.map(({ id }) => ({
      Update: {
        TableName: this.TableName,
        Key: { id },
        UpdateExpression: 'SET label = :label ADD times :one',
        ExpressionAttributeValues: { ':label': label, ':one': 1 },
      },
    }));
    const input = { TransactItems, ClientRequestToken: label };
    const retry = { table: this.table, region: this.region, versions, input, sentMs: host.latest };
    const outcome = await this.#send('transaction with a token', versions, () => this.doc.transactWrite(input));
    this.#conclude(outcome, versions);
    if (!outcome.isRejected) this.world.retries.push(retry);
  }

  async retryTransaction() {
    const { world, table, region } = this;
    world.retries = world.retries.filter(({ sentMs }) => host.latest - sentMs < RETRY_MS_MAX);
    const retry = world.random.pick(world.retries.filter((one) => one.table === table && one.region === region));
    if (retry === undefined) return;
    const { versions, input } = retry;
    for (const version of versions) table.register(version.id).retry(version);
    world.retriesInFlight += 1;
    const outcome = await this.#send('retried transaction', versions, () => this.doc.transactWrite(input));
    world.retriesInFlight -= 1;
    if (outcome.isDone) this.#conclude(outcome, versions);
  }

  async get(ConsistentRead = this.world.chance(0.75), id = this.key()) {
    const { instance, region, table } = this;
    const omitted = table.items.get(id)?.versions.filter((version) => instance.omits(region, version)) ?? [];
    // It counts as earlier than the first observation of such a write.
    const start = Math.min(tick(), ...omitted.map(({ applied }) => applied[table.view(region)] - 1));
    // A stale read may precede the table's creation.
    const mayBeAbsent = !ConsistentRead && (this.instance.needsReopening || this.table.isAdministered);
    const rejections = mayBeAbsent ? [NOT_FOUND] : [];
    const { isDone, value } = await this.#read(`get ${id}`, { get: { Key: { id }, ConsistentRead } }, rejections);
    if (!isDone) return;
    if (ConsistentRead || this.world.has.freshReads) this.table.read('a consistent read', this.region, id, value.Item, start);
    else this.table.observe('a read', this.region, value.Item);
  }

  async queryIndex() {
    const query = {
      IndexName: INDEX,
      KeyConditionExpression: 'category = :category',
      ExpressionAttributeValues: { ':category': `c${this.world.random.below(3)}` },
      Limit: 10,
    };
    // The index may be absent, or still backfilling.
    const { value } = await this.#read('query', { query }, ['ValidationException', NOT_FOUND]);
    for (const item of value?.Items ?? []) this.table.observe('an index query', this.region, item);
  }

  #read(what, call, rejections = []) {
    return this.#request(what, () => this.#call(call), rejections);
  }

  async #request(what, send, rejections, isWrite = false) {
    const start = tick();
    const name = `${this.region} ${this.TableName} ${what}`;
    // A write that a split has rerouted may be in the stream of a table that is then deleted.
    const isInDoubt = (error) =>
      isWrite &&
      this.world.has.splits &&
      start < this.table.activeSince &&
      `${error}` === 'InternalServerError: Internal server error';
    const outcome = await this.instance.request(name, send, [...CONFLICTS, NOT_FOUND, ...rejections], isInDoubt);
    const isMissing = outcome.error?.name === NOT_FOUND && !rejections.includes(NOT_FOUND);
    this.world.check(!isMissing || start < this.table.activeSince, `${name} does not find the table, which is ACTIVE`);
    return outcome;
  }

  #call(call) {
    const [[method, input]] = Object.entries(call);
    return this.doc[method]({ TableName: this.TableName, ...input });
  }

  /** Writes one item. The item that it replaced is a consistent read. */
  async #write(what, id, item, call) {
    const version = this.table.begin(this.region, id, item);
    const outcome = await this.#send(what, [version], () => this.#call(call));
    if (outcome.isDone) this.table.read(`the old item of a ${what}`, this.region, id, outcome.value.Attributes, version.start);
    this.#conclude(outcome, [version]);
    return outcome;
  }

  async #send(what, versions, send) {
    const writes = versions.slice(0, 6).map(({ id, label }) => `${id}=${label ?? 'absent'}`);
    const rejections = ['ConditionalCheckFailedException', 'TransactionInProgressException'];
    for (const version of versions) version.isInTransaction = what.includes('transaction');
    const outcome = await this.#request(`${what} ${writes}`, send, rejections, true);
    if (outcome.error && !outcome.isRejected) this.instance.noteFailed(this.region, versions);
    const mayBeLost = this.world.has.relaxed && !this.instance.isAlive;
    for (const version of versions) {
      if (version.isShownLive && !mayBeLost) this.table.observe('a live query', this.region, version.item);
      version.isInTransaction = version.isShownLive = false;
    }
    return outcome;
  }

  #conclude({ isDone, isRejected }, versions) {
    for (const version of versions) {
      if (isDone) this.table.acknowledge(version);
      else if (isRejected) this.table.reject(version);
    }
  }
}
