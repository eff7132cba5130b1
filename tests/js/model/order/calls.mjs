// The tables of the call order workload, and random calls on them.
//
// A call is `{ name, input, isWrite, send }`. `send(target, input, options)` calls the database synchronously, and resolves with the part of
// the response that must be the same in any database with the same history. A target is the result of `targetOf()`.

import { ALL, attribute, KEYS_ONLY, key } from '../../../support/definitions.mjs';

const COLLECTIONS = 8;
const COLLECTION_SIZE = 6;
/** An item collection spans several blocks. */
const PADDING_BYTES = 2_000;
const COLOURS = ['red', 'green', 'blue'];

export const range = (count) => Array.from({ length: count }, (_, at) => at);
const keyOf = (n) => ({ pk: `p${Math.floor(n / COLLECTION_SIZE)}`, sk: n % COLLECTION_SIZE });
const KEYS = range(COLLECTIONS * COLLECTION_SIZE).map(keyOf);

const BY_COLOUR = { IndexName: 'byColour', KeySchema: [key('colour'), key('label', 'RANGE')], Projection: ALL };
const GSI_ATTRIBUTES = [attribute('colour'), attribute('label')];
/** It is deleted and created again, gains and loses a GSI, and is split. */
export const SIDE = {
  TableName: 'Side',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('pk'), attribute('sk', 'N')],
  KeySchema: [key('pk'), key('sk', 'RANGE')],
};
/** Its LSI projects only keys, so a query for whole items also reads the table. */
export const MAIN = {
  ...SIDE,
  TableName: 'Main',
  AttributeDefinitions: [...SIDE.AttributeDefinitions, ...GSI_ATTRIBUTES],
  GlobalSecondaryIndexes: [BY_COLOUR],
  LocalSecondaryIndexes: [{ IndexName: 'byLabel', KeySchema: [key('pk'), key('label', 'RANGE')], Projection: KEYS_ONLY }],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
};

/** Looks up the identifiers that calls need, which differ between databases. */
export async function targetOf(db, Snowglobe) {
  const { TableArn, LatestStreamArn: StreamArn } = (await db.describeTable({ TableName: 'Main' })).Table;
  const { Shards } = (await db.describeStream({ StreamArn })).StreamDescription;
  const iterators = await Promise.all(
    Shards.map(({ ShardId }) => db.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' })),
  );
  return { Snowglobe, db, doc: db.documentClient(), TableArn, iterators };
}

const read = (name, input, send) => ({ name, input, send, isWrite: false });
const write = (name, input, send) => ({ name, input, send, isWrite: true });
const withoutMetadata = ({ $metadata, ...response }) => response;

/** A call of the document client. Only these can be aborted. */
function request(kind, name, input) {
  const send = ({ doc }, given, options) => doc[name](given, options).then(withoutMetadata);
  return { ...kind(name, input, send), isAbortable: true };
}

const control = (name, input) => write(name, input, ({ db }) => db[name](input).then(() => 'done'));
const scanOf = (TableName, IndexName) => ({ TableName, IndexName, ProjectionExpression: 'pk, sk, label, trail' });

const describeTable = (TableName) =>
  read('describeTable', { TableName }, async ({ db }, input) => {
    const { ItemCount, TableSizeBytes, DeletionProtectionEnabled } = (await db.describeTable(input)).Table;
    return { ItemCount, TableSizeBytes, DeletionProtectionEnabled };
  });

const listTags = () =>
  read('listTags', {}, async ({ db, TableArn }) => (await db.listTagsOfResource({ ResourceArn: TableArn })).Tags);

const getRecords = (shard) =>
  read('getRecords', { shard }, async ({ db, iterators }) => {
    const { Records } = await db.getRecords({ ShardIterator: iterators[shard % iterators.length].ShardIterator });
    return Records.map(({ dynamodb }) => `${dynamodb.OldImage?.label.S} to ${dynamodb.NewImage?.label.S}`);
  });

async function contentsOf(copy) {
  try {
    return (await copy.documentClient().scan(scanOf('Main'))).Items;
  } finally {
    await copy.close();
  }
}

/** A split that misses stalls the region, in the middle of concurrent requests. */
async function split({ db }, { at }) {
  const partitions = db.cluster.describe().partitions.filter(({ table }) => table === 'Side');
  try {
    if (partitions.length > 0) db.cluster.split(partitions[at % partitions.length].id);
  } catch (error) {
    if (!/fewer than two distinct partition keys/.test(error.message)) throw error;
  }
}

/** Reads that show the whole state. No backfill may be in progress. */
export const AUDIT = [
  ...[scanOf('Main'), scanOf('Side'), scanOf('Main', 'byColour'), scanOf('Main', 'byLabel'), scanOf('Side', 'byColour')].map(
    (input) => request(read, 'scan', input),
  ),
  ...['Main', 'Side'].map(describeTable),
  ...range(4).map(getRecords),
  listTags(),
];

export const CLOSE = { ...read('close', {}, ({ db }) => db.close()), isUnchecked: true, isFlush: true };

/** Draws the calls of one burst. Half of its keys are from a small set, so that calls overlap. */
export class Calls {
  #world;
  #hotKeys;
  #hasChangedIndex = false;

  constructor(world) {
    this.#world = world;
    this.#hotKeys = range(3).map(() => world.random.pick(KEYS));
  }

  /** Creates a table, and puts most of its items. */
  fill(definition) {
    const puts = KEYS.filter(() => this.#world.chance(0.85)).map((Key) => ({ PutRequest: { Item: this.#item(Key) } }));
    const batches = [puts.slice(0, 24), puts.slice(24)].map((batch) => ({ RequestItems: { [definition.TableName]: batch } }));
    return [control('createTable', definition), ...batches.map((input) => request(write, 'batchWrite', input))];
  }

  /** Each burst has a random subset of the kinds of calls. Otherwise barriers would leave little concurrency. */
  burst(length) {
    const world = this.#world;
    const some = (share, kinds) => Object.values(kinds).filter((kind) => kind && world.chance(share));
    const { get, update, ...others } = this.#requests();
    const common = [
      get,
      update,
      update,
      ...some(0.5, others),
      ...some(world.deployment.hasPartiql ? 0.3 : 0, this.#statements()),
    ];
    const kinds = [...common, ...common, ...some(0.2, this.#operations())];
    return range(length).map(() => world.random.pick(kinds)());
  }

  #table() {
    return this.#world.chance(0.75) ? 'Main' : 'Side';
  }

  #key() {
    return this.#world.random.pick(this.#world.chance(0.5) ? this.#hotKeys : KEYS);
  }

  #keys() {
    return [...new Set(range(2 + this.#world.random.below(5)).map(() => this.#key()))];
  }

  #colour() {
    return this.#world.random.pick(COLOURS);
  }

  #item(Key) {
    return {
      ...Key,
      label: this.#world.label(),
      colour: this.#colour(),
      padding: this.#world.compression.pad('', PADDING_BYTES),
    };
  }

  #condition() {
    return {
      ConditionExpression: this.#world.random.pick([...Array(6), 'attribute_exists(trail)', 'attribute_not_exists(trail)']),
    };
  }

  /** `trail` records the order of an item's updates. */
  #update(Key) {
    const label = this.#world.label();
    return {
      Key,
      UpdateExpression: 'SET label = :label, colour = :colour, trail = list_append(if_not_exists(trail, :none), :step)',
      ExpressionAttributeValues: { ':label': label, ':colour': this.#colour(), ':step': [label], ':none': [] },
    };
  }

  #requests() {
    const world = this.#world;
    const { pick, below } = world.random;
    const source = (TableName = this.#table()) => ({ TableName, ConsistentRead: world.chance(0.5) });
    const target = () => ({ TableName: this.#table(), ...this.#condition() });
    const single = (name, input) => request(write, name, { ...target(), ...input, ReturnValues: pick(['NONE', 'ALL_OLD']) });
    const query = (input, name, value) =>
      request(read, 'query', {
        KeyConditionExpression: `${name} = :value`,
        ExpressionAttributeValues: { ':value': value },
        ScanIndexForward: world.chance(0.5),
        Limit: pick([undefined, 1, 4]),
        ...input,
      });
    const scan = (input) => request(read, 'scan', { ...input, Limit: pick([undefined, 5, 20]) });
    const byTable = (entry) => ({ RequestItems: { [this.#table()]: entry(), [this.#table()]: entry() } });
    const change = (Key) => (world.chance(0.8) ? { PutRequest: { Item: this.#item(Key) } } : { DeleteRequest: { Key } });
    const action = (Key) =>
      pick([
        { Put: { TableName: this.#table(), Item: this.#item(Key) } },
        { Update: { ...target(), ...this.#update(Key) } },
        { Delete: { TableName: this.#table(), Key } },
        { ConditionCheck: { TableName: this.#table(), Key, ConditionExpression: 'attribute_exists(pk)' } },
      ]);
    return {
      get: () => request(read, 'get', { ...source(), Key: this.#key() }),
      put: () => single('put', { Item: this.#item(this.#key()) }),
      update: () => single('update', this.#update(this.#key())),
      delete: () => single('delete', { Key: this.#key() }),
      batchGet: () =>
        request(
          read,
          'batchGet',
          byTable(() => ({ Keys: this.#keys(), ConsistentRead: world.chance(0.5) })),
        ),
      batchWrite: () =>
        request(
          write,
          'batchWrite',
          byTable(() => this.#keys().map(change)),
        ),
      transactGet: () =>
        request(read, 'transactGet', {
          TransactItems: this.#keys().map((Key) => ({ Get: { TableName: this.#table(), Key } })),
        }),
      transactWrite: () => request(write, 'transactWrite', { TransactItems: this.#keys().map(action) }),
      query: () => query(source(), 'pk', this.#key().pk),
      queryLsi: () =>
        query({ ...source('Main'), IndexName: 'byLabel', Select: pick([undefined, 'ALL_ATTRIBUTES']) }, 'pk', this.#key().pk),
      queryGsi: () => query({ TableName: 'Main', IndexName: 'byColour' }, 'colour', this.#colour()),
      scan: () =>
        scan({ ...source(), ...pick([{}, { ExclusiveStartKey: this.#key() }, { Segment: below(3), TotalSegments: 3 }]) }),
      scanIndex: () => scan(scanOf('Main', pick(['byColour', 'byLabel']))),
      describeTable: () => describeTable(this.#table()),
      getRecords: () => getRecords(below(4)),
    };
  }

  #statements() {
    const world = this.#world;
    const where = ({ pk, sk }) => `WHERE pk = '${pk}' AND sk = ${sk}`;
    const select = (Key) => ({ Statement: `SELECT label, trail FROM ${this.#table()} ${where(Key)}` });
    const change = (Key) => ({
      Statement: world.random.pick([
        ...Array(4).fill(`UPDATE ${this.#table()} SET label = '${world.label()}' ${where(Key)}`),
        `INSERT INTO ${this.#table()} VALUE {'pk': '${Key.pk}', 'sk': ${Key.sk}, 'label': '${world.label()}'}`,
        `DELETE FROM ${this.#table()} ${where(Key)}`,
      ]),
    });
    const selectFrom = (source) => request(read, 'executeStatement', { Statement: `SELECT label, trail FROM ${source}` });
    return {
      select: () => request(read, 'executeStatement', select(this.#key())),
      selectIn: () => selectFrom(`${this.#table()} WHERE pk IN [${[...new Set(this.#keys().map(({ pk }) => `'${pk}'`))]}]`),
      selectColour: () => selectFrom(`${world.random.pick(['Main', 'Main.byColour'])} WHERE colour = '${this.#colour()}'`),
      change: () => request(write, 'executeStatement', change(this.#key())),
      batchSelect: () => request(read, 'batchExecuteStatement', { Statements: this.#keys().map(select) }),
      batchChange: () => request(write, 'batchExecuteStatement', { Statements: this.#keys().map(change) }),
      transactSelect: () => request(read, 'executeTransaction', { TransactStatements: this.#keys().map(select) }),
      transactChange: () => request(write, 'executeTransaction', { TransactStatements: this.#keys().map(change) }),
    };
  }

  #operations() {
    const world = this.#world;
    const { can } = world;
    const maintenance = (name) => ({
      ...read(name, {}, ({ db }) => db[name]()),
      isUnchecked: true,
      isFlush: name === 'flush',
    });
    return {
      listTables: () => read('listTables', {}, async ({ db }) => (await db.listTables({})).TableNames.includes('Side')),
      replaceTable: () => this.#replaceTable(),
      changeIndex: () => this.#changeIndex(),
      protect: () => control('updateTable', { TableName: 'Main', DeletionProtectionEnabled: world.chance(0.5) }),
      listTags,
      tag: () =>
        write('tagResource', { Key: 'label', Value: world.label() }, ({ db, TableArn }, tag) =>
          db.tagResource({ ResourceArn: TableArn, Tags: [tag] }).then(withoutMetadata),
        ),
      // It counts as a read, because no later call depends on it.
      backup:
        can.backups &&
        (() =>
          read(
            'createBackup',
            { TableName: 'Main', BackupName: 'backup' },
            async ({ db }, input) => (await db.createBackup(input)).BackupDetails.BackupSizeBytes,
          )),
      split: world.has.splits && (() => ({ ...read('split', { at: world.random.below(16) }, split), isUnchecked: true })),
      flush: () => maintenance('flush'),
      compact: () => maintenance('compact'),
      fork: () => read('fork', {}, ({ db }) => db.fork().then(contentsOf)),
      snapshot: () =>
        read('snapshot', {}, async ({ db, Snowglobe }) =>
          contentsOf(
            await Snowglobe.restore(await db.snapshot(), {
              storage: 'memory',
              encryptionKey: world.deployment.encryptionKey || world.keys[0],
            }),
          ),
        ),
    };
  }

  // A backfill takes longer on a storage than in memory, so no later call of the burst may depend on its progress.

  #replaceTable() {
    if (this.#hasChangedIndex) return describeTable('Side');
    return this.#world.chance(0.4) ? control('deleteTable', { TableName: 'Side' }) : control('createTable', SIDE);
  }

  #changeIndex() {
    if (this.#hasChangedIndex) return describeTable('Side');
    this.#hasChangedIndex = true;
    const update = this.#world.chance(0.7)
      ? { AttributeDefinitions: GSI_ATTRIBUTES, GlobalSecondaryIndexUpdates: [{ Create: BY_COLOUR }] }
      : { GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'byColour' } }] };
    return control('updateTable', { TableName: 'Side', ...update });
  }
}
