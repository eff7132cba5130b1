// The access keys of `snowglobe serve`, from its flags and its environment.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';

const { parseCommand } = await load('tools/cli/serve/options.js');

function keysOf(variable, ...flags) {
  process.env.SNOWGLOBE_ACCESS_KEY = variable;
  return parseCommand(['serve', ...flags]).open.credentials;
}

test('the variable has a list of keys, and the flag replaces it', () => {
  assert.deepEqual(keysOf('a:x:1, b:y\r\nc:z\n'), { a: 'x:1', b: 'y', c: 'z' });
  assert.deepEqual(keysOf('a:x', '--access-key', 'b:y,z'), { b: 'y,z' });
});

test('a secret that failed to load is an error, which shows no key', () => {
  for (const text of ['', ' \n']) assert.throws(() => keysOf(text), /SNOWGLOBE_ACCESS_KEY is empty/);
  for (const text of ['app:', ':secret', 'secret', 'a:x,', ','])
    assert.throws(() => keysOf(text), { message: 'Each key in SNOWGLOBE_ACCESS_KEY must be ID:SECRET' });
});

test("a variable that is named like AWS's gets a warning", (t) => {
  const { mock } = t.mock.method(console, 'warn', () => {});
  process.env.SNOWGLOBE_ACCESS_KEY_ID = 'app';
  keysOf('a:x');
  delete process.env.SNOWGLOBE_ACCESS_KEY;
  parseCommand(['serve']);
  assert.deepEqual(
    mock.calls.map((call) => call.arguments),
    [['snowglobe: SNOWGLOBE_ACCESS_KEY_ID is ignored: set SNOWGLOBE_ACCESS_KEY to ID:SECRET']],
  );
});
