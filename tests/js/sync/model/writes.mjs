// Random writes, and a reference evaluator for them that shares no code with the engine.

import { addressOf, isValidChange, nameOf } from './application.mjs';

const CONDITIONS = {
  exists: { text: 'attribute_exists(n)', holds: (item) => item !== undefined },
  absent: { text: 'attribute_not_exists(n)', holds: (item) => item === undefined },
  equal: { text: 'n = :expected', holds: (item, expected) => item?.n === expected },
};
/** Always true. It puts the label into an action that has no other place for one. */
const LABELLED = 'NOT unused = :label';
const UPDATE = 'SET #label = :label, trail = list_append(if_not_exists(trail, :empty), :trail) ADD n :one';

class Write {
  /** The indexes of the server states at which it was first sent, and first applied. */
  sentAt;
  appliedAt;
  /** The earlier writes of its replica. */
  predecessors = [];
  /** Whether a clone has it too. */
  isShared = false;
  /** Whether a restore may have erased its outcome on the server. */
  isRolledBack = false;
  /** Whether `withdraw()` was called for it, in any clone. */
  mayBeWithdrawn = false;

  constructor(number, actions, padding) {
    Object.assign(this, { number, actions, padding, label: `w${number}` });
    this.keys = actions.map(({ key }) => key);
    this.written = actions.filter(({ kind }) => kind !== 'ConditionCheck').map(({ key }) => key);
    this.TransactItems = actions.map((action) => ({ [action.kind]: this.#inputOf(action) }));
  }

  /** Whether two clones may get different outcomes for it. */
  get isAmbiguous() {
    return this.isShared && (this.isRolledBack || this.predecessors.some(({ isRolledBack }) => isRolledBack));
  }

  toString() {
    return this.label;
  }

  describe() {
    const parts = this.actions.map(({ kind, key, n, condition, expected }) =>
      [kind, key, kind === 'Put' && `n=${n}`, condition && `if ${condition === 'equal' ? `n=${expected}` : condition}`]
        .filter(Boolean)
        .join(' '),
    );
    return `${this}(${parts.join(', ')})`;
  }

  /** The same write with only its changes of some keys. */
  restrictedTo(isKept) {
    const actions = this.actions.filter(({ kind, key }) => kind !== 'ConditionCheck' && isKept(key));
    return Object.assign(new Write(this.number, actions, this.padding), { appliedAt: this.appliedAt });
  }

  dependsOn(earlier) {
    return earlier.written.some((key) => this.keys.includes(key));
  }

  /** The names of the errors that it can get on these items. */
  errorsOn(items) {
    return this.actions.flatMap(({ kind, key, condition, expected }) => {
      if (condition && !CONDITIONS[condition].holds(items[key], expected)) return 'ConditionalCheckFailedException';
      return kind === 'Update' && typeof items[key]?.n === 'string' ? 'ValidationException' : [];
    });
  }

  isValidOn(items) {
    const after = this.applyTo(items);
    return this.written.every((key) => isValidChange(items[key], after[key]));
  }

  /** Ignores the conditions. `transform` adds `stamp` to the items of puts. */
  applyTo(items, stamp) {
    const after = { ...items };
    for (const action of this.actions) after[action.key] = this.#imageOf(action, items[action.key]);
    for (const { kind, key } of stamp ? this.actions : []) if (kind === 'Put') after[key].stamp = stamp;
    return after;
  }

  #imageOf({ kind, key, n }, old) {
    const { label, padding } = this;
    if (kind === 'Put') return { ...addressOf(key).Key, label, n, trail: [label], ...(padding && { padding }) };
    if (kind === 'Update')
      return { ...(old ?? addressOf(key).Key), label, n: (old?.n ?? 0) + 1, trail: [...(old?.trail ?? []), label] };
    return kind === 'Delete' ? undefined : old;
  }

  #inputOf(action) {
    const { kind, key, condition, expected, isBare } = action;
    const { TableName, Key } = addressOf(key);
    const needsLabel = !isBare && kind !== 'Put' && kind !== 'Update';
    const ConditionExpression = [CONDITIONS[condition]?.text, needsLabel && LABELLED].filter(Boolean).join(' AND ');
    const values = {
      ...(condition === 'equal' && { ':expected': expected }),
      ...(needsLabel && { ':label': this.label }),
      ...(kind === 'Update' && { ':label': this.label, ':empty': [], ':trail': [this.label], ':one': 1 }),
    };
    return {
      TableName,
      ...(kind === 'Put' ? { Item: this.#imageOf(action) } : { Key }),
      ...(kind === 'Update' && { UpdateExpression: UPDATE, ExpressionAttributeNames: { '#label': 'label' } }),
      ...(ConditionExpression && { ConditionExpression }),
      ...(Object.keys(values).length > 0 && { ExpressionAttributeValues: values }),
    };
  }
}

export class Writes {
  all = [];
  #world;
  /** A delete without a condition cannot have a label. Each item gets at most one, so that its key identifies it. */
  #bareDeletes = new Map();

  constructor(world) {
    this.#world = world;
  }

  /** The write that an action belongs to, in plain values or DynamoDB JSON. */
  identify(action) {
    const [{ Item, Key, ExpressionAttributeValues }] = Object.values(action);
    // The server renames the placeholders of a transformed write's conditions.
    const label = Item?.label ?? Object.values(ExpressionAttributeValues ?? {}).find((value) => /^w\d/.test(value.S ?? value));
    const write = label ? this.all[(label.S ?? label).slice(1)] : action.Delete && this.#bareDeletes.get(nameOf(Key));
    return write ?? this.#world.fail(`no write has the action ${JSON.stringify(action)}`);
  }

  /** A write of these keys, whose conditions hold on `items`. */
  draw(keys, items) {
    const world = this.#world;
    return this.#add(
      keys.map((key, at) => {
        const isCheck = at > 0 && world.chance(0.3);
        const kind = isCheck ? 'ConditionCheck' : world.random.pick(['Put', 'Put', 'Update', 'Update', 'Update', 'Delete']);
        if (!isCheck && !(world.has.conditions && world.chance(0.4))) return { kind, key };
        const condition = items[key] ? world.random.pick(['exists', 'equal', 'equal']) : 'absent';
        return { kind, key, condition, expected: items[key]?.n };
      }),
    );
  }

  drawSingle(kind, key) {
    return this.#add([{ kind, key }]);
  }

  drawForBatch(key) {
    const isBare = !this.#bareDeletes.has(key) && this.#world.chance(0.3);
    const write = this.#add([{ kind: isBare ? 'Delete' : 'Put', key, isBare }]);
    if (isBare) this.#bareDeletes.set(key, write);
    return write;
  }

  #add(actions) {
    const { random, has, ballast } = this.#world;
    // An update of a string fails.
    for (const action of actions) action.n = random.pick([0, 0, 0, 1, 1, 2, 2, 3, 'text']);
    const write = new Write(this.all.length, actions, ballast ?? (has.padding && 'é'.repeat(random.pick([0, 300, 2_000]))));
    write.isSuspicious = has.firewall && this.#world.chance(0.1);
    write.breaksRule = has.brokenWrites && this.#world.chance(0.1);
    this.all.push(write);
    return write;
  }
}
