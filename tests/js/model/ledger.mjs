// Writes that are not idempotent: appends to a list, whose value is its whole history, and transfers between accounts.

import { ID_TABLE } from '../../support/storage.mjs';
import { tick } from './register.mjs';
import { CONFLICTS } from './requests.mjs';

const TableName = 'Ledger';
const LIST = { TableName, Key: { id: 0 } };
const ACCOUNTS = [1, 2, 3, 4].map((id) => ({ TableName, Key: { id } }));

export class Ledger {
  #world;
  #region;
  /** The values of the list that responses have shown, each longer than the one before. */
  #shown = [{ at: 0, labels: [] }];
  #rejected = new Set();

  constructor(world) {
    this.#world = world;
    [this.#region] = world.config.regions;
  }

  create(instance) {
    return instance.must(`create ${TableName}`, () => instance.db(this.#region).createTable({ ...ID_TABLE, TableName }));
  }

  async append(instance) {
    const [label, start] = [this.#world.label(), tick()];
    const { value, error, isRejected } = await this.#send(instance, `append ${label}`, 'update', {
      ...LIST,
      UpdateExpression: 'SET labels = list_append(if_not_exists(labels, :none), :label)',
      ExpressionAttributeValues: { ':none': [], ':label': [label] },
      ReturnValues: 'ALL_NEW',
    });
    if (isRejected) this.#rejected.add(label);
    else if (error) instance.noteFailed(this.#region, [label]);
    if (value === undefined) return;
    const { labels } = value.Attributes;
    this.#world.check(labels.at(-1) === label, `the append of ${label} returned a list that ends with ${labels.at(-1)}`);
    this.#observe(labels, start);
  }

  async read(instance) {
    const omitted = this.#shown.find(({ labels }) => labels.some((label) => instance.omits(this.#region, label)));
    const start = Math.min(tick(), omitted?.at ?? Number.POSITIVE_INFINITY);
    const { value } = await this.#send(instance, 'read', 'get', { ...LIST, ConsistentRead: true });
    if (value) this.#observe(value.Item?.labels ?? [], start);
    return value !== undefined;
  }

  async transfer(instance) {
    const { below } = this.#world.random;
    const [from, amount] = [below(ACCOUNTS.length), 1 + below(1_000)];
    const TransactItems = [-amount, amount].map((change, at) => ({
      Update: {
        ...ACCOUNTS[(from + at) % ACCOUNTS.length],
        UpdateExpression: 'ADD balance :change',
        ExpressionAttributeValues: { ':change': change },
      },
    }));
    await this.#send(instance, `transfer ${amount}`, 'transactWrite', { TransactItems });
  }

  async total(instance) {
    const { value } = await this.#send(instance, 'total', 'transactGet', { TransactItems: ACCOUNTS.map((Get) => ({ Get })) });
    const total = value?.Responses.reduce((sum, { Item }) => sum + (Item?.balance ?? 0), 0);
    this.#world.check(!total, `a transactional read shows a part of a transfer: the accounts add up to ${total}`);
    return value !== undefined;
  }

  async audit(instance) {
    const isReadable = (await this.read(instance)) && (await this.total(instance));
    this.#world.check(isReadable, `${TableName} cannot be read after all faults have ended`);
  }

  /** See `Register.forgetAfter`. */
  forgetAfter(moment) {
    this.#shown = this.#shown.filter(({ at }) => at <= moment);
  }

  async #send(instance, what, method, input) {
    if (!instance.isReady || !instance.databases.has(this.#region)) return {};
    return instance.request(`${TableName} ${what}`, () => instance.doc(this.#region)[method](input), CONFLICTS);
  }

  #observe(labels, start) {
    const world = this.#world;
    const longest = this.#shown.at(-1).labels;
    const length = Math.max(labels.length, this.#shown.findLast(({ at }) => at < start).labels.length);
    const lost = longest.slice(0, length).find((label, at) => label !== labels[at]);
    world.check(lost === undefined, `the list lacks ${lost}, which a response has shown: it ends with ${labels.slice(-3)}`);
    world.check(new Set(labels).size === labels.length, `an append was applied twice: ${labels.slice(-8)}`);
    const rejected = labels.find((label) => this.#rejected.has(label));
    world.check(rejected === undefined, `the append of ${rejected} was rejected, and applied`);
    if (labels.length > longest.length) this.#shown.push({ at: tick(), labels });
  }
}
