// Transfers between accounts on many shards, while shards split and objects are reset. It runs inside workerd.

import { env } from 'cloudflare:workers';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { paginateScan } from 'snowglobe';
import { connect } from 'snowglobe/cloudflare';
import { generator } from '../../js/support/random.mjs';
import { attribute, KEYS_ONLY, key } from '../../support/definitions.mjs';
import { network, presplit, untilIdle } from './shards.mjs';
import { keyed } from './tables.mjs';

const BALANCE = 100;
/** Money stays within a group, so that an audit does not conflict with every transfer. */
const GROUPS = Array.from({ length: 16 }, (_, group) => Array.from({ length: 5 }, (_, n) => `account ${group}.${n}`));
const TRANSFERS_PER_RESET = 10;
const GOALS = {
  transfers: env.TRANSFERS,
  audits: env.TRANSFERS / 6,
  resets: env.TRANSFERS / TRANSFERS_PER_RESET,
  splits: env.TRANSFERS / 30,
};
/** Receipts make the shards grow and split. */
const MEMO = 'm'.repeat(1_500);

const RECEIPTS = {
  ...keyed('Receipts'),
  AttributeDefinitions: [attribute('id'), attribute('payer')],
  GlobalSecondaryIndexes: [{ IndexName: 'byPayer', KeySchema: [key('payer')], Projection: KEYS_ONLY }],
};

const change = (id, amount) => ({
  Update: {
    TableName: 'Accounts',
    Key: { id },
    UpdateExpression: 'ADD balance :amount',
    ConditionExpression: 'balance >= :least',
    ExpressionAttributeValues: { ':amount': amount, ':least': -amount },
  },
});

const isUnknown = (error) => error.$fault === 'server' || error.name === 'TransactionInProgressException';

/** Returns a conflict, a failed condition or a fault as a value. */
function expected(error) {
  if (isUnknown(error) || error.name === 'TransactionCanceledException') return error;
  throw error;
}

async function scanAll(doc, input) {
  const items = [];
  for await (const page of paginateScan({ client: doc }, input)) items.push(...page.Items);
  return items;
}

async function balancesOf(doc, ids) {
  const { Responses } = await doc.transactGet({
    TransactItems: ids.map((id) => ({ Get: { TableName: 'Accounts', Key: { id } } })),
  });
  return Responses.map(({ Item }) => Item.balance);
}

const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);

/** Runs transfers, audits and resets concurrently until all goals are met. Returns whether each transfer committed, if that is known. */
async function runLoad(connection, random) {
  const doc = connection.documentClient();
  const outcomes = new Map();
  const done = { transfers: 0, audits: 0, resets: 0, splits: 0 };
  const initialShards = (await connection.shards()).length;

  async function transfer() {
    const group = random.pick(GROUPS);
    const payer = random.pick(group);
    const receipt = {
      id: `${outcomes.size}`,
      payer,
      payee: random.pick(group.filter((id) => id !== payer)),
      amount: 1 + random.below(60),
    };
    outcomes.set(receipt.id, undefined);
    const Put = { TableName: 'Receipts', Item: { ...receipt, memo: MEMO } };
    const TransactItems = [change(payer, -receipt.amount), change(receipt.payee, receipt.amount), { Put }];
    const error = await doc.transactWrite({ TransactItems }).then(() => {}, expected);
    if (error === undefined) done.transfers += 1;
    if (error === undefined || !isUnknown(error)) outcomes.set(receipt.id, error === undefined);
  }

  async function audit() {
    const group = random.pick(GROUPS);
    const balances = await balancesOf(doc, group).catch(expected);
    if (balances instanceof Error) return;
    assert.equal(sum(balances), group.length * BALANCE, `${group}: ${balances}`);
    done.audits += 1;
  }

  async function countSplits() {
    await scheduler.wait(500);
    const shards = await connection.shards().catch(expected);
    if (!(shards instanceof Error)) done.splits = shards.length - initialShards;
  }

  // Latency interleaves the requests. An object is reset before, while or after it executes an RPC, at a rate that follows the progress.
  network.intercept = async (object, execute) => {
    const isDue = done.resets < done.transfers / TRANSFERS_PER_RESET && random.below(8) === 0;
    const moment = isDue && random.pick(['before', 'during', 'during', 'after']);
    if (isDue) done.resets += 1;
    await scheduler.wait(random.below(3));
    if (moment === 'before') object.reset();
    const response = execute();
    if (moment === 'during') await scheduler.wait(random.below(12)).then(() => object.reset());
    await response;
    await scheduler.wait(random.below(3));
    if (moment === 'after') object.reset();
    return response;
  };

  let hasFailed = false;
  const repeat = async (step) => {
    while (!hasFailed && Object.entries(GOALS).some(([goal, count]) => done[goal] < count)) {
      await step().catch((error) => {
        hasFailed = true;
        throw error;
      });
      if (outcomes.size > 50 * GOALS.transfers) assert.fail(`No progress: ${JSON.stringify(done)}`);
    }
  };
  await Promise.all([...Array(8).fill(transfer), audit, audit, countSplits].map(repeat)).finally(() => {
    network.intercept = undefined;
  });
  return outcomes;
}

export function defineTransfers(seed) {
  test(`the total is conserved, and each transfer is applied once, seed ${seed}`, async () => {
    const name = `bank ${seed}`;
    await presplit(env.SPREAD, name, env.BANK_SHARDS);
    const connection = connect(env.SPREAD, name);
    const doc = connection.documentClient();
    for (const table of [keyed('Accounts'), RECEIPTS]) await connection.createTable(table);
    const accounts = GROUPS.flat();
    await doc.transactWrite({
      TransactItems: accounts.map((id) => ({ Put: { TableName: 'Accounts', Item: { id, balance: BALANCE } } })),
    });

    const outcomes = await runLoad(connection, generator(seed));

    await untilIdle(env.SPREAD, name);
    const receipts = await scanAll(doc, { TableName: 'Receipts', ConsistentRead: true });
    const ids = receipts.map(({ id }) => id).sort();
    for (const [id, isCommitted] of outcomes) assert.equal(ids.includes(id), isCommitted ?? ids.includes(id), `transfer ${id}`);
    const flow = (role, id) => sum(receipts.filter((receipt) => receipt[role] === id).map(({ amount }) => amount));
    const balances = await balancesOf(doc, accounts);
    assert.deepEqual(
      balances,
      accounts.map((id) => BALANCE + flow('payee', id) - flow('payer', id)),
    );
    assert.ok(sum(balances) === accounts.length * BALANCE && Math.min(...balances) >= 0);
    const entries = await scanAll(doc, { TableName: 'Receipts', IndexName: 'byPayer' });
    assert.deepEqual(entries.map(({ id }) => id).sort(), ids);
  });
}
