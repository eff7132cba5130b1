// The command line with which `snowglobe shake` starts a batch file on Windows.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../support/compiled.mjs';

const { batchCommand } = await load('tools/cli/forks/windows-command.js');

const NODE = 'C:\\Program Files\\nodejs';
const FILES = [`${NODE}\\npm`, `${NODE}\\npm.cmd`, `${NODE}\\node.exe`, 'C:\\later\\node.cmd', 'C:\\later\\npm.exe'];
const ENV = { Path: `"${NODE}";C:\\later`, ComSpec: 'C:\\Windows\\cmd.exe' };
const command = (...words) => batchCommand(words, ENV, (path) => FILES.includes(path));

test('only a program that resolves to a batch file runs in cmd.exe', () => {
  const expected = [ENV.ComSpec, '/d', '/e:on', '/v:off', '/s', '/c', `""${NODE}\\npm.cmd" test"`];
  for (const program of ['npm', 'npm.cmd', `${NODE}\\npm`]) assert.deepEqual(command(program, 'test'), expected);
  for (const program of ['node', 'npm.exe', './npm', 'missing']) assert.equal(command(program, 'test'), undefined);
});

test('arguments stay text', () => {
  for (const [argument, expected] of [
    ['', '""'],
    ['--grep=a|b & (c) > ^d!', '"--grep=a|b & (c) > ^d!"'],
    ['say "a & b"', '"say ""a & b"""'],
    ['%PATH%', '"%%cd:~,%PATH%%cd:~,%"'],
    ['C:\\a b\\', '"C:\\a b\\\\"'],
    ['a\\"b', '"a\\\\""b"'],
  ]) {
    assert.equal(command('npm', argument).at(-1), `""${NODE}\\npm.cmd" ${expected}"`);
  }
  assert.throws(() => command('npm', 'a\nb'), /cannot contain a line break/);
});
