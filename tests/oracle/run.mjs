// Differential test: `npm run test:oracle -- --endpoint URL` sends the same requests to Snowglobe and to another implementation of
// DynamoDB's API (the oracle), and compares the responses. Known differences are counted by reason; any other fails the run.
//
//   --endpoint URL   the oracle. It must have no tables and must accept any signature. The run deletes the tables that it creates
//   --kind KIND      random requests for `every` operation (default), or for `expressions`, `statements` or `transactions`
//   --matrix         the requests of matrix.mjs instead: every operator, function and clause with operands of every type
//   --seed N, --requests N, --show N (differences to print), --full (print whole bodies)

import { parseArgs } from 'node:util';
import { main, StepFailed } from '../../scripts/lib/terminal.mjs';
import { errorOf, explainBodies, inOrder, lostAmongTies, normalised, reasonsOf } from './compare.mjs';
import { explain } from './explained.mjs';
import { explainStatements } from './explained-statements.mjs';
import { matrix } from './matrix.mjs';
import * as every from './requests/every.mjs';
import * as expressions from './requests/expressions.mjs';
import { random } from './requests/random.mjs';
import * as statements from './requests/statements.mjs';
import { TABLES } from './requests/tables.mjs';
import * as transactions from './requests/transactions.mjs';

/** The request generators. */
const KINDS = { every, expressions, statements, transactions };

const OPTIONS = {
  endpoint: { type: 'string' },
  seed: { type: 'string', default: '1' },
  requests: { type: 'string', default: '5000' },
  kind: { type: 'string', default: 'every' },
  show: { type: 'string', default: '25' },
  full: { type: 'boolean', default: false },
  matrix: { type: 'boolean', default: false },
};

function readOptions() {
  const { values: options } = parseArgs({ options: OPTIONS });
  if (!/^https?:\/\//.test(options.endpoint) || !URL.canParse(options.endpoint)) {
    throw new StepFailed(
      '--endpoint URL is required.',
      'start a DynamoDB-compatible server without tables, and pass its http(s) URL.',
    );
  }
  if (!Object.hasOwn(KINDS, options.kind)) {
    throw new StepFailed(`--kind ${options.kind} is invalid.`, `choose from ${Object.keys(KINDS).join(', ')}.`);
  }
  for (const name of ['seed', 'requests', 'show']) {
    if (!/^\d+$/.test(options[name])) throw new StepFailed(`--${name} ${options[name]} is invalid.`, 'use a whole number.');
  }
  return options;
}

/** Returns a function that sends a request through `send`, which works like `fetch`. */
const client = (endpoint, send) => async (operation, body) => {
  const request = new Request(endpoint, {
    method: 'POST',
    headers: {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `DynamoDB_20120810.${operation}`,
      'x-amz-date': '20300101T000000Z',
      authorization:
        'AWS4-HMAC-SHA256 Credential=oracle/20300101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
    },
    body: textOf(body),
  });
  const response = await send(request);
  return { status: response.status, body: parsed(await response.text()) };
};

const overNetwork = (request) =>
  fetch(request, { redirect: 'error', signal: AbortSignal.timeout(60_000) }).catch((error) => {
    throw new StepFailed(
      `${request.url} did not respond: ${error.cause?.message ?? error.message}`,
      'check that the server is running.',
    );
  });

const textOf = (body) => (typeof body === 'string' ? body : JSON.stringify(body));

function parsed(text) {
  try {
    return JSON.parse(text);
  } catch {
    return { __type: 'NoJson', message: text.slice(0, 200) };
  }
}

function describe(answer) {
  return answer.status === 200 ? 'ok' : errorOf(answer.body);
}

/** All pages of a Query or Scan, of each segment, put together: each side follows its own keys. */
async function drained(ask, operation, body, segments) {
  const all = { Items: [], Count: 0, ScannedCount: 0 };
  for (let Segment = 0; Segment < Math.max(segments, 1); Segment += 1) {
    const request = segments > 0 ? { ...body, Segment, TotalSegments: segments } : { ...body };
    do {
      const answer = await ask(operation, request);
      if (answer.status !== 200) return answer;
      const { Items, Count, ScannedCount, LastEvaluatedKey } = answer.body;
      all.Items.push(...(Items ?? []));
      all.Count += Count;
      all.ScannedCount += ScannedCount;
      request.ExclusiveStartKey = LastEvaluatedKey;
    } while (request.ExclusiveStartKey);
  }
  return { status: 200, body: all };
}

/** Operations whose parts can come out differently while the whole is answered. */
const OF_STATEMENTS = /^(Batch)?Execute/;

/** Deletes what a write that only one side took was about, so that the sides go on from the same contents. */
async function forget(operation, body, asks) {
  const writes =
    operation === 'BatchWriteItem'
      ? Object.entries(body.RequestItems ?? {}).flatMap(([table, list]) =>
          [list].flat().map((write) => [table, write?.PutRequest?.Item ?? write?.DeleteRequest?.Key]),
        )
      : OF_STATEMENTS.test(operation)
        ? statements.touched(body)
        : [[body.TableName, body.Item ?? body.Key]];
  const tables = new Map(TABLES.map((table) => [table.TableName, table.KeySchema.map((part) => part.AttributeName)]));
  for (const [TableName, attributes] of writes) {
    const names = tables.get(TableName);
    if (!names || !attributes) continue;
    // The oracle takes a text for a value that is a string, and a number or a boolean for one; it is deleted as what it was taken for.
    const scalar = (value) =>
      typeof value === 'string'
        ? { S: value }
        : Object.fromEntries(Object.entries(value ?? {}).map(([type, inner]) => [type, String(inner)]));
    const Key = Object.fromEntries(names.map((name) => [name, scalar(attributes[name])]));
    for (const ask of asks) await ask('DeleteItem', { TableName, Key });
  }
}

async function tableNames(ask) {
  const { status, body } = await ask('ListTables', {});
  if (status === 200 && Array.isArray(body?.TableNames)) return body.TableNames;
  throw new StepFailed(
    `The endpoint rejected ListTables: ${JSON.stringify(body)}`,
    'use a DynamoDB API that accepts any signature.',
  );
}

/** Runs the requests and prints the report. Adds the names of new tables to `created`. Returns the number of unexplained differences. */
async function compare(options, askUs, askThem, created) {
  let unexplained = 0;
  for (const table of TABLES) {
    created.add(table.TableName);
    for (const ask of [askUs, askThem]) {
      const answer = await ask('CreateTable', table);
      if (answer.status !== 200) throw new StepFailed(`CreateTable ${table.TableName}: ${JSON.stringify(answer.body)}`);
    }
  }
  const r = random(Number(options.seed));
  const reasons = new Map();
  const differences = new Map();
  const enumerated = options.matrix ? matrix() : undefined;
  const total = enumerated?.length ?? Number(options.requests);
  const kind = KINDS[options.kind];
  let same = 0;
  let failed = 0;
  for (let n = 0; n < total; n += 1) {
    const [operation, body, segments] = enumerated?.[n] ?? kind.request(r);
    if (operation === 'CreateTable') created.add(body.TableName);
    const [a, b] = await Promise.all(
      [askUs, askThem].map((ask) => (segments === undefined ? ask(operation, body) : drained(ask, operation, body, segments))),
    );
    if (b.status !== 200) failed += 1;
    const [x, y] = [describe(a), describe(b)];
    // The oracle writes the first part of a batch before it refuses the rest, and an item before it stumbles over an index.
    const partly = b.status !== 200 && (/^Batch(Write|Execute)/.test(operation) || (operation === 'UpdateItem' && x !== y));
    if (a.status !== b.status || partly) await forget(operation, body, [askUs, askThem]);
    const shape = segments === undefined ? operation : 'Scan';
    const equal = () => JSON.stringify(normalised(shape, a.body)) === JSON.stringify(normalised(shape, b.body));
    const agrees = () => equal() && (segments === undefined || inOrder(operation, body, a.body));
    if (x === y && (x === 'ok' ? agrees() : reasonsOf(a.body) === reasonsOf(b.body))) {
      same += 1;
      continue;
    }
    if (OF_STATEMENTS.test(operation)) await forget(operation, body, [askUs, askThem]);
    const both = x === 'ok' && y === 'ok';
    const reason = !both
      ? explain(operation, body, x, y)
      : OF_STATEMENTS.test(operation)
        ? explainStatements(operation, body, a.body, b.body, explain)
        : segments === undefined
          ? explainBodies(operation, body, a.body, b.body)
          : lostAmongTies(operation, body, a.body, b.body)
            ? 'the oracle loses rows of an index that share the sort key at the bound of a condition'
            : undefined;
    if (reason !== undefined) {
      reasons.set(reason, (reasons.get(reason) ?? 0) + 1);
      continue;
    }
    unexplained += 1;
    const sort = `${operation} | ${x} | ${y}`.replaceAll(/:v\d+|#n\d+|"[^"]*"|\d+/g, '*');
    const seen = differences.get(sort) ?? { count: 0, operation, body, ours: a.body, theirs: b.body };
    seen.count += 1;
    differences.set(sort, seen);
  }
  const run = options.matrix ? 'matrix' : `seed ${options.seed}`;
  console.log(`${run}: ${total} requests, ${failed} of them rejected by the oracle`);
  console.log(`  identical responses: ${same}`);
  for (const [reason, count] of reasons) console.log(`  explained: ${count}  ${reason}`);
  console.log(`  unexplained: ${unexplained} in ${differences.size} kinds`);
  for (const seen of [...differences.values()].sort((a, b) => b.count - a.count).slice(0, Number(options.show))) {
    console.log(`\n${seen.count}x ${seen.operation} ${textOf(seen.body)}`);
    const shown = options.full ? Number.POSITIVE_INFINITY : 500;
    console.log(`  ours:   ${JSON.stringify(seen.ours).slice(0, shown)}`);
    console.log(`  theirs: ${JSON.stringify(seen.theirs).slice(0, shown)}`);
  }
  return unexplained;
}

await main(async () => {
  const options = readOptions();
  const oracle = client(options.endpoint, overNetwork);
  const existing = await tableNames(oracle);
  if (existing.length > 0) {
    throw new StepFailed(
      `The endpoint has tables: ${existing.join(', ')}.`,
      'use an empty server, because this test writes and deletes tables.',
    );
  }
  const { Snowglobe } = await import('snowglobe');
  const db = await Snowglobe.open();
  const created = new Set();
  try {
    const snowglobe = client('http://localhost/', (request) => db.fetch(request));
    return (await compare(options, snowglobe, oracle, created)) === 0 ? 0 : 1;
  } finally {
    await db.close();
    for (const TableName of await tableNames(oracle)) if (created.has(TableName)) await oracle('DeleteTable', { TableName });
  }
});
