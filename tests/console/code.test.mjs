// The code that the console gives for what was asked finds the same items when it runs.
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { isFullScale } from '../support/scale.mjs';
import { documents, open, shot, withFewRows } from './support/console.mjs';
import { ask, found, said } from './support/items.mjs';

const run = promisify(execFile);
const tools = new URL('../../.tools/', import.meta.url);
const python = process.env.PYTHON ?? 'python3';
const works = (command, ...args) => spawnSync(command, args, { stdio: 'ignore' }).status === 0;

/** Runs a text, and answers how many items it found. */
const LANGUAGES = {
  'SDK v3': async (code) => {
    await mkdir(tools, { recursive: true });
    const file = fileURLToPath(new URL(`console-code-${process.pid}.mjs`, tools));
    const variable = /^const (items|\{ Items? \})/m.exec(code)[1].replace(/\W/g, '');
    await writeFile(file, `${code}\nconsole.log('found', [${variable}].flat().length)`);
    return Number((await run(process.execPath, [file])).stdout.match(/found (\d+)\s*$/)[1]);
  },
  PartiQL: async (Statement) => {
    let count = 0;
    let NextToken;
    do {
      const page = await documents.executeStatement({ Statement, NextToken });
      count += page.Items.length;
      NextToken = page.NextToken;
    } while (NextToken !== undefined);
    return count;
  },
  ...(works('aws', '--version') && {
    'AWS CLI': async (code) => {
      const { Items, Item } = JSON.parse((await run('bash', ['-c', code], { maxBuffer: 1e8 })).stdout);
      return (Items ?? [Item]).length;
    },
  }),
  ...(works(python, '-c', 'import boto3') && {
    Python: async (code) => {
      const variable = code.includes('items = ') ? 'items' : "[answer['Item']] if 'Item' in answer else answer['Items']";
      const { stdout } = await run(python, ['-c', `${code}\nprint('found', len(${variable}))`], { maxBuffer: 1e8 });
      return Number(stdout.match(/found (\d+)\s*$/)[1]);
    },
  }),
};

// The last field lists the languages that run at the reduced scale, by default all. Each but PartiQL starts a process.
for (const [line, operation, count, languages] of [
  ['genre = Action imdbRating >= 8.5', 'Query', 5, ['PartiQL', 'SDK v3']],
  ['matrix', 'Scan', 3, ['PartiQL', 'Python']],
  ['year = 1999 title contains The imdbVotes > 100000 director <> "it\'s"', 'Query', undefined],
  ['year = 1999 title = "The Matrix"', 'GetItem', 1, ['PartiQL', 'SDK v3', 'Python']],
  [
    `SELECT title FROM "Movie" WHERE "year" = 1999 AND title >= 'The M'`,
    'PartiQL',
    undefined,
    ['PartiQL', 'SDK v3', 'AWS CLI'],
  ],
]) {
  test(`the code for ${line} finds what the page finds`, async () => {
    const page = await open('/table/Movie/items', { preparation: withFewRows });
    await ask(page, line);
    await said(page, new RegExp(`^${operation}.*\\d items?( returned, .* scanned)?\\d`));
    const expected = await found(page);
    assert.ok(expected > 0 && (count === undefined || count === expected), `${expected} items`);
    await page.keyboard.press('Escape');
    await page.keyboard.press('c');
    const dialog = page.getByRole('dialog', { name: 'Request as code' });
    for (const [language, runs] of Object.entries(LANGUAGES)) {
      if (!isFullScale && languages?.includes(language) === false) continue;
      await dialog.getByRole('radio', { name: language }).click();
      const code = await dialog.locator('pre').textContent();
      assert.equal(await runs(code), expected, `${language}:\n${code}`);
    }
    if (operation === 'Query') await shot(page, 'code');
    await page.close();
  });
}
