// One durability workload for every host: the sample's 3,201 movies, with a GSI, an LSI and a stream, are loaded, queried and updated.
// It has no imports, so that a page, a Worker or Deno can load it. `sample` is `movieSample` of tests/support/movie-sample.mjs.
//
// The driver counts acknowledged steps outside the host. After a crash it continues with the first step that was not acknowledged; each
// step is idempotent. `verifyMovies` then compares the table, both indexes and the stream with a model of the acknowledged steps.

const BATCH = 25;
/** Every so many batches, one movie is updated, two are updated in a transaction, and one is deleted and put again. */
const UPDATE_EVERY = 2;

const keyOf = ({ year, title }) => ({ year, title });
const idOf = ({ year, title }) => `${year}/${title}`;

/** The steps, in order. Each has `run(db, doc)`, and `apply(model)` where it writes. */
function stepsOf({ table, items }) {
  const { TableName } = table;
  const stream = { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' };
  const create = async (db) => {
    await db.createTable({ ...table, StreamSpecification: stream }).catch((error) => {
      if (error.name !== 'ResourceInUseException') throw error;
    });
  };
  const load = (batch) => ({
    async run(_db, doc) {
      const RequestItems = { [TableName]: batch.map((Item) => ({ PutRequest: { Item } })) };
      same((await doc.batchWrite({ RequestItems })).UnprocessedItems ?? {}, {}, 'unprocessed items');
    },
    apply(model) {
      for (const item of batch) model.put(item);
    },
  });
  const query = (item) => ({
    async run(_db, doc) {
      const { Items } = await doc.query({
        TableName,
        KeyConditionExpression: '#year = :year AND title = :title',
        ExpressionAttributeNames: { '#year': 'year' },
        ExpressionAttributeValues: { ':year': item.year, ':title': item.title },
        ConsistentRead: true,
      });
      same(Items, [item], `query of ${idOf(item)}`);
    },
  });
  const rate = (item, imdbRating) => ({
    run: (_db, doc) =>
      doc.update({
        TableName,
        Key: keyOf(item),
        UpdateExpression: 'SET genre = :genre, imdbRating = :rating',
        ConditionExpression: 'attribute_exists(title)',
        ExpressionAttributeValues: { ':genre': 'Rated', ':rating': imdbRating },
      }),
    apply: (model) => model.put({ ...model.get(item), genre: 'Rated', imdbRating }),
  });
  // Only its token makes this step idempotent.
  const view = (pair, ClientRequestToken) => ({
    run: (_db, doc) =>
      doc.transactWrite({
        ClientRequestToken,
        TransactItems: pair.map((item) => ({
          Update: { TableName, Key: keyOf(item), UpdateExpression: 'ADD seen :one', ExpressionAttributeValues: { ':one': 1 } },
        })),
      }),
    apply(model) {
      for (const item of pair) model.put({ ...model.get(item), seen: (model.get(item).seen ?? 0) + 1 });
    },
  });
  const remove = (item) => ({
    run: (_db, doc) => doc.delete({ TableName, Key: keyOf(item) }),
    apply: (model) => model.delete(item),
  });

  const steps = [{ run: create }];
  for (let first = 0, n = 0; first < items.length; first += BATCH, n += 1) {
    const batch = items.slice(first, first + BATCH);
    steps.push(load(batch));
    if (n % UPDATE_EVERY !== 1) continue;
    steps.push(query(batch[0]), rate(batch[1], n / 10), view([items[0], batch[2]], `view-${n}`));
    steps.push(remove(batch[3]), load([batch[3]]));
  }
  return steps;
}

/** The number of steps of the whole workload. */
export const movieStepCount = (sample) => stepsOf(sample).length;

/** Runs the steps from `from` up to `to`. After each, `acknowledge` receives the number of steps that are done, and is awaited. */
export async function runMovies(db, sample, from, to, acknowledge = () => {}) {
  const doc = db.documentClient();
  for (const [n, step] of stepsOf(sample).slice(from, to).entries()) {
    await step.run(db, doc);
    await acknowledge(from + n + 1);
  }
}

/** The items after the first `done` steps, and each item's images in order, with `null` for a deletion. */
function modelOf(sample, done) {
  const items = new Map();
  const changes = {};
  const record = (item, image) => {
    changes[idOf(item)] = [...(changes[idOf(item)] ?? []), image];
  };
  const model = {
    get: (item) => items.get(idOf(item)),
    put(item) {
      items.set(idOf(item), item);
      record(item, item);
    },
    delete(item) {
      items.delete(idOf(item));
      record(item, null);
    },
  };
  for (const step of stepsOf(sample).slice(0, done)) step.apply?.(model);
  return { items: [...items.values()], changes };
}

/** Throws unless the database holds exactly the first `done` steps. Returns the numbers of items and of stream records. */
export async function verifyMovies(db, sample, done) {
  const doc = db.documentClient();
  const { TableName } = sample.table;
  const { items, changes } = modelOf(sample, done);
  const rated = items.filter((item) => item.genre !== undefined && item.imdbRating !== undefined);
  const byId = (list) => Object.fromEntries(list.map((item) => [idOf(item), item]));
  for (const [IndexName, expected] of [
    [undefined, items],
    ['ByReleaseDate', items],
    ['ByGenre', rated],
  ]) {
    const found = [];
    let ExclusiveStartKey;
    do {
      const page = await doc.scan({ TableName, IndexName, ExclusiveStartKey, ConsistentRead: IndexName !== 'ByGenre' });
      found.push(...page.Items);
      ExclusiveStartKey = page.LastEvaluatedKey;
    } while (ExclusiveStartKey !== undefined);
    sameEntries(byId(found), byId(expected), IndexName ?? TableName);
    same(found.length, expected.length, `size of ${IndexName ?? TableName}`);
  }
  const records = await streamRecords(db, TableName);
  const streamed = {};
  for (const { dynamodb } of records) {
    const id = idOf(plain({ M: dynamodb.Keys }));
    streamed[id] = [...(streamed[id] ?? []), dynamodb.NewImage ? plain({ M: dynamodb.NewImage }) : null];
  }
  sameEntries(streamed, changes, 'stream');
  return { items: items.length, records: records.length };
}

async function streamRecords(db, TableName) {
  const StreamArn = (await db.describeTable({ TableName })).Table.LatestStreamArn;
  const records = [];
  for (const { ShardId } of (await db.describeStream({ StreamArn })).StreamDescription.Shards) {
    let { ShardIterator } = await db.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' });
    while (ShardIterator) {
      const { Records, NextShardIterator } = await db.getRecords({ ShardIterator });
      records.push(...Records);
      ShardIterator = Records.length > 0 ? NextShardIterator : undefined;
    }
  }
  return records;
}

/** The sample has only strings, numbers and maps. */
function plain({ S, N, M }) {
  if (M === undefined) return S ?? Number(N);
  return Object.fromEntries(Object.entries(M).map(([name, value]) => [name, plain(value)]));
}

function sameEntries(found, expected, what) {
  for (const id of new Set([...Object.keys(expected), ...Object.keys(found)])) same(found[id], expected[id], `${what}: ${id}`);
}

const isObject = (value) => typeof value === 'object' && value !== null;

/** Compares JSON values. The order of fields does not matter. */
function isEqual(a, b) {
  if (!isObject(a) || !isObject(b)) return a === b;
  const names = Object.keys(a);
  if (Array.isArray(a) !== Array.isArray(b) || names.length !== Object.keys(b).length) return false;
  return names.every((name) => Object.hasOwn(b, name) && isEqual(a[name], b[name]));
}

function same(found, expected, what) {
  if (!isEqual(found, expected))
    throw new Error(`${what}: found ${JSON.stringify(found)}, expected ${JSON.stringify(expected)}`);
}
