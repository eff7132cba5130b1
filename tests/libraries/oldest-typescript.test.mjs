// The declarations on the oldest TypeScript that we support. tests/js/types checks the same programs on the newest.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';

test(`typed clients and the schema helpers compile on TypeScript ${ts.version}`, () => {
  const files = ['typed-tables', 'schema-helpers'].map((name) =>
    fileURLToPath(new URL(`../js/types/${name}.ts`, import.meta.url)),
  );
  const settings = { strict: true, skipLibCheck: true, noEmit: true, target: 'es2022', module: 'nodenext', types: [] };
  const program = ts.createProgram(files, ts.convertCompilerOptionsFromJson(settings, '.').options);
  assert.equal(ts.formatDiagnostics(ts.getPreEmitDiagnostics(program), ts.createCompilerHost({})), '');
});
