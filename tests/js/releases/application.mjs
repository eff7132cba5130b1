// The code of a generated release, by the recipes of docs/guide/schema.md. It also runs in workerd.

import { defineTable, expressions } from 'snowglobe/schema';
import { KEYS, TTL_ATTRIBUTES } from './releases.mjs';

export const DEFECT = 'a defect in the upgrade';

function definitionOf(name, { key, indexes = {}, ttl, hasStream }) {
  const indexKeys = Object.fromEntries(Object.entries(indexes).map(([index, at]) => [index, [KEYS[at]]]));
  return {
    ...defineTable(name, { key: ['id', KEYS[key]], types: { id: 'N' }, indexes: indexKeys, ttl }),
    ...(hasStream && { StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } }),
  };
}

export const templateOf = ({ tables }) => Object.entries(tables).map(([name, table]) => definitionOf(name, table));

const tableNames = async (db) => (await db.listTables({})).TableNames.filter((name) => name !== 'SnowglobeKv');
const scan = async (db, input) => (await db.documentClient().scan({ ConsistentRead: !input.IndexName, ...input })).Items;
const keyPosition = ({ KeySchema }) => KEYS.indexOf(KeySchema.at(-1).AttributeName);
const keyOf = ({ key }, item) => ({ id: item.id, [KEYS[key]]: item[KEYS[key]] });

export const setTtl = (db, TableName, AttributeName, Enabled) =>
  db.updateTimeToLive({ TableName, TimeToLiveSpecification: { AttributeName, Enabled } });

async function readTable(db, TableName) {
  const [{ Table }, { TimeToLiveDescription: ttl }, items] = await Promise.all([
    db.describeTable({ TableName }),
    db.describeTimeToLive({ TableName }),
    scan(db, { TableName }),
  ]);
  return {
    TableName,
    key: keyPosition(Table),
    indexes: Object.fromEntries((Table.GlobalSecondaryIndexes ?? []).map((index) => [index.IndexName, keyPosition(index)])),
    ttl: ttl.TimeToLiveStatus === 'ENABLED' ? ttl.AttributeName : undefined,
    items,
  };
}

/** Returns all tables, with their items and those of each index. */
export async function readAll(db) {
  const read = async (TableName) => {
    const table = await readTable(db, TableName);
    const indexed = await Promise.all(Object.keys(table.indexes).map((IndexName) => scan(db, { TableName, IndexName })));
    return [TableName, { ...table, indexed }];
  };
  return Object.fromEntries(await Promise.all((await tableNames(db)).map(read)));
}

export function write(db, { puts, deletes }) {
  const doc = db.documentClient();
  return Promise.all([
    ...puts.map(({ table, item }) => doc.put({ TableName: table, Item: item })),
    ...deletes.map(({ table, key, item }) => doc.delete({ TableName: table, Key: keyOf({ key }, item) })),
  ]);
}

function updateAll(db, table, UpdateExpression, ConditionExpression, values) {
  const input = { TableName: table.TableName, ...expressions({ UpdateExpression, ConditionExpression }, values) };
  const update = (item) =>
    db
      .documentClient()
      .update({ ...input, Key: keyOf(table, item) })
      .catch((error) => {
        if (error.name !== 'ConditionalCheckFailedException') throw error;
      });
  return Promise.all(table.items.map(update));
}

const deleteIndex = (db, TableName, IndexName) =>
  db.updateTable({ TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName } }] });

/** The condition of a step that changes each item once. Unless it `runsOnce`, it must skip those that it has marked. */
const unless = (attribute, { mark, runsOnce }) =>
  `attribute_exists(${attribute})${runsOnce ? '' : ` AND attribute_not_exists(${mark})`}`;

/** Each runs against the newest template, so a destructive one checks the definition. */
const STEPS = {
  removeTable: (db, { TableName }) => db.deleteTable({ TableName }),
  redefineTable: (db, { TableName, key }, step) => key < step.key && db.deleteTable({ TableName }),
  async moveTable(db, { TableName, items }, { to, key }, isPartial) {
    if (!(await tableNames(db)).includes(to)) await db.createTable(definitionOf(to, { key }));
    await Promise.all(items.map((Item) => db.documentClient().put({ TableName: to, Item })));
    if (!isPartial) await db.deleteTable({ TableName });
  },
  removeIndex: (db, { TableName, indexes }, { index }) => index in indexes && deleteIndex(db, TableName, index),
  redefineIndex: (db, { TableName, indexes }, { index, key }) => indexes[index] < key && deleteIndex(db, TableName, index),
  removeTtl: (db, { TableName, ttl }, { attribute }) => ttl === attribute && setTtl(db, TableName, attribute, false),
  rewrite: (db, table, step) =>
    updateAll(db, table, `SET amount = amount + :one, ${step.mark} = :one`, unless('id', step), { one: 1 }),
  extend(db, table, step) {
    const update = `SET ${TTL_ATTRIBUTES.map((name) => `${name} = ${name} + :seconds`)}, ${step.mark} = :one`;
    return updateAll(db, table, update, unless('expires', step), { seconds: step.seconds, one: 1 });
  },
  exempt: (db, table) =>
    updateAll(db, table, `REMOVE ${TTL_ATTRIBUTES}`, 'attribute_exists(expires) AND isAccepted = :yes', { yes: true }),
};

/**
 * Returns the `upgrade` of a turn (see history.mjs), which adds the `fromVersion` of each call to `attempts`.
 * `pause()` gives the sweeper time, and `interrupt()` may end the process before the upgrade throws.
 */
function upgradeOf({ release, failsAt, forgetsKeys, runsOnce, attempts }, pause, interrupt) {
  return async (db, fromVersion) => {
    attempts.push(fromVersion);
    await pause();
    const pending = release.steps.filter(({ version }) => fromVersion < version);
    for (const [at, step] of pending.slice(0, failsAt).entries()) {
      if (!(await tableNames(db)).includes(step.table) || (forgetsKeys && step.kind === 'redefineTable')) continue;
      const table = await readTable(db, step.table);
      const isPartial = at + 1 === failsAt;
      if (isPartial) table.items = table.items.filter(({ id }) => id % 2 === 0);
      await STEPS[step.kind](db, table, { ...step, runsOnce }, isPartial);
    }
    if (failsAt === undefined) return;
    await interrupt?.();
    throw new Error(DEFECT);
  };
}

/** The options `version` and `upgrade` of a turn. A repair has neither. */
export const versioningOf = (turn, pause, interrupt) =>
  turn.action === 'repair'
    ? {}
    : { version: turn.release.version, atomicUpgrade: turn.isAtomic === true, upgrade: upgradeOf(turn, pause, interrupt) };
