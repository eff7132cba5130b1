// The API tests, the document client's tests, ElectroDB and DynamoDB-Toolbox, unchanged, through connect() inside workerd.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { bundle, here, json, nodeTest, report, startWorkerd, worker } from './workers.mjs';

const NOT_APPLICABLE = {
  'clock-skew.test.mjs': 'requests of clientConfig() are not signed',
  'signatures.test.mjs': 'requests of clientConfig() are not signed',
  'consistency.test.mjs': 'it controls the cluster, which a connection does not expose',
  'streams.test.mjs': 'it controls the cluster, which a connection does not expose',
  'version-2.test.mjs': "AWS SDK v2 needs Node's HTTP client",
  'shapes.test.mjs': 'it reads the recorded cases, which run below',
};

/** Tests of what a connection does not have: `cluster`, `fork()`, `snapshot()`, `close()`, signed requests of `clientConfig()`. */
const EXCLUDED = [
  'a fork goes its own way, both ways',
  'forks of one database answer alike',
  'the same seed makes the same database',
  'a snapshot is a whole database',
  'bytes that are no whole snapshot are refused, wherever they end or differ',
  'a closed database refuses every call',
  'a token makes a transaction happen once, for ten minutes',
  'what meets a transaction on a slow network is refused',
  "a shard's records come after its starting sequence number, at which it can be read",
  'insights',
  'policies where keys are verified',
];

/** Requests that a spread database may reject before it validates them. */
const LEFT_OUT = /Backup|Restore|Export|Import|GlobalTable|AutoScaling|Kinesis|Insights|ReplicaUpdates/;

const FILES = [
  ...readdirSync(here('../../js/sdk'))
    .filter((file) => NOT_APPLICABLE[file] === undefined)
    .map((file) => `js/sdk/${file}`),
  'js/client/order.test.mjs',
  'libraries/electrodb.test.mjs',
  'libraries/toolbox.test.mjs',
];

const substitutes = {
  name: 'substitutes',
  setup({ onResolve, onLoad }) {
    const generated = {
      'test-files': `export default { ${FILES.map((file) => `'${file}': () => import('./${file}')`)} }`,
      'server.mjs': 'export let startServer',
    };
    onResolve({ filter: /^snowglobe$/ }, ({ importer }) =>
      importer === here('object-snowglobe.mjs') ? undefined : { path: here('object-snowglobe.mjs') },
    );
    onResolve({ filter: /^test-files$|\/server\.mjs$/ }, ({ path }) => ({
      path: path.split('/').at(-1),
      namespace: 'generated',
    }));
    onLoad({ filter: /./, namespace: 'generated' }, ({ path }) => ({ contents: generated[path], resolveDir: here('../..') }));
  },
};

/** Parses a file of cases. `tests/conformance/script.rs` defines the format. */
function casesOf(text) {
  const cases = [];
  for (const [at, written] of text.split('\n').entries()) {
    if (written.trim() === '' || written.startsWith('#')) continue;
    const line = written.replace(/«([^»]*)\*(\d+)»/g, (_, part, times) => part.repeat(times));
    const last = cases.at(-1);
    if (line.startsWith('    ')) last[last.expected === '' ? 'body' : 'expected'] += line.slice(4);
    else if (line.startsWith('  ')) last.expected += line.slice(2);
    else {
      const space = line.indexOf(' ');
      cases.push({ line: at + 1, operation: line.slice(0, space), body: line.slice(space + 1), expected: '' });
    }
  }
  return cases;
}

function assertResponse({ status, text }, { line, expected }) {
  const body = JSON.parse(text);
  const where = `line ${line}: ${text.slice(0, 500)}`;
  assert.equal(status === 200, expected.startsWith('ok'), where);
  if (status === 200) {
    if (expected !== 'ok') assert.deepEqual(body, JSON.parse(expected.slice(2)), where);
    return;
  }
  const { __type, Message, message = Message, ...fields } = body;
  const [error, ...rest] = expected.split(' with {');
  assert.equal(__type.replace(/.*#/, '') + (message === undefined ? '' : `: ${message}`), error, where);
  if (rest.length > 0) assert.deepEqual(fields, JSON.parse(`{${rest.join(' with {')}`), where);
}

/**
 * Defines the tests. Returns a function that resolves to the counts of requests, resets and RPCs.
 *
 * @param bindings `RESET_SHARE`, and optionally `SPLIT_BYTES`
 * @param expected the tests that must fail: see {@link report}
 * @param selection matches the files to run
 */
export function defineSuites(bindings, expected, selection = /./) {
  let workerd;
  before(async () => {
    const modules = await bundle({ entryPoints: [here('suites-worker.mjs')], plugins: [nodeTest, substitutes] });
    workerd = startWorkerd(worker(modules, ['Tested'], { compatibilityFlags: ['nodejs_compat'], bindings }));
  });
  after(() => workerd.dispose());

  const post = (path, body) => workerd.dispatchFetch(`http://worker${path}`, { method: 'POST', body: JSON.stringify(body) });

  const selected = (files) => files.filter((file) => selection.test(file));
  for (const file of selected(FILES)) {
    test(file, (t) => report(t, post('/tests', { file, excluded: EXCLUDED }), expected));
  }

  for (const file of selected(readdirSync(here('../../conformance/cases')))) {
    test(`the recorded cases of ${file}, through fetch()`, async (t) => {
      const cases = casesOf(readFileSync(here(`../../conformance/cases/${file}`), 'utf8'));
      assert.notEqual(cases.length, 0);
      const responses = await json(post('/cases', cases));
      for (const [at, one] of cases.entries()) {
        const isLeftOut =
          LEFT_OUT.test(one.operation + one.body) && responses[at].text.includes('static spread does not support');
        if (!isLeftOut) assertResponse(responses[at], one);
      }
      t.diagnostic(`${cases.length} cases`);
    });
  }

  return () => json(post('/counts', {}));
}
