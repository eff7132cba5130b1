// The access keys of `snowglobe serve`, from its flags and its environment.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';

const { parseCommand } = await load('tools/cli/serve/options.js');
const { checkExposure } = await load('tools/cli/serve/exposure.js');

function keysOf(variable, ...flags) {
  process.env.SNOWGLOBE_ACCESS_KEY = variable;
  return parseCommand(['serve', '--memory', ...flags]).open.credentials;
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

test('a misnamed variable is an error, unless there is a key', () => {
  for (const name of ['SNOWGLOBE_ACCESS_KEY_ID', 'SNOWGLOBE_ACCESS_KEYS', 'SNOWGLOBE_SECRET_ACCESS_KEY']) {
    process.env[name] = 'app';
    assert.deepEqual(keysOf('a:x'), { a: 'x' });
    delete process.env.SNOWGLOBE_ACCESS_KEY;
    const message = `${name} is not a variable of Snowglobe: set SNOWGLOBE_ACCESS_KEY to ID:SECRET instead`;
    assert.throws(() => parseCommand(['serve', '--memory']), { message });
    assert.deepEqual(parseCommand(['serve', '--memory', '--access-key', 'b:y']).open.credentials, { b: 'y' });
    delete process.env[name];
  }
});

test('--no-access-key never disables a key', () => {
  assert.throws(() => keysOf('a:x', '--no-access-key'), /SNOWGLOBE_ACCESS_KEY and --no-access-key are mutually exclusive/);
  assert.throws(() => keysOf('a:x', '--no-access-key', '--access-key', 'b:y'), /--access-key and --no-access-key are mutually/);
});

test('--data beyond loopback needs a key or --no-access-key', async () => {
  delete process.env.SNOWGLOBE_ACCESS_KEY;
  const check = (host, ...flags) => checkExposure(parseCommand(['serve', '--host', host, ...flags]));
  for (const host of ['0.0.0.0', '::', '', '192.0.2.1']) {
    for (const flags of [[], ['--read-only'], ['--no-private']])
      await assert.rejects(check(host, '--data', 'd', ...flags), /requires an access key.*--no-access-key/, host);
    for (const flags of [[], ['--memory'], ['--data', 'd', '--no-access-key'], ['--data', 'd', '--access-key', 'a:x']])
      await check(host, ...flags);
  }
  for (const host of ['127.0.0.1', '127.0.0.2', '::1', 'localhost']) await check(host, '--data', 'd');
});

test('a key, a name or a flag of DynamoDB Local needs a choice of storage', () => {
  process.env.SNOWGLOBE_ACCESS_KEY = 'a:x';
  assert.throws(() => parseCommand(['serve']), { message: /^An access key requires --data DIR .* or --memory / });
  delete process.env.SNOWGLOBE_ACCESS_KEY;
  const storageOf = (line) => parseCommand(`serve ${line}`.split(' ')).open.storage;
  const local = ['-sharedDb', '--sharedDb', '-port 9', '-port=9', '-cors *', '-jar DynamoDBLocal.jar', '-disableTelemetry'];
  for (const [line, message] of [
    ['--name shop', /^--name requires --data DIR .* or --memory /],
    ['--access-key a:x', /^An access key requires --data DIR /],
    ...[...local, '-delayTransientStatuses', '-optimizeDbBeforeStartup'].map((flags) => [
      flags,
      new RegExp(`^${flags.split(/[ =]/)[0]} requires -dbPath DIR .* or -inMemory `),
    ]),
  ]) {
    assert.throws(() => storageOf(line), { message }, line);
    for (const choice of ['--memory', '-inMemory']) assert.equal(storageOf(`${line} ${choice}`), 'memory');
    for (const choice of ['--data', '-dbPath']) assert.deepEqual(storageOf(`${line} ${choice} d`), { directory: 'd' });
  }
  // dynalite keeps its data in memory by default.
  for (const line of ['--port 9', '--cors * --control --private', '--createTableMs 5']) assert.equal(storageOf(line), 'memory');
});
