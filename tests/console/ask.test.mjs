// The line to ask with.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startServer } from '../support/server.mjs';
import { documents, filmOf, open, shot, withFewRows } from './support/console.mjs';
import { ask, column, found, grid, line, rows, said, setOption, withTable } from './support/items.mjs';
import { asks, hold } from './support/late.mjs';
import { postSample } from './support/sample.mjs';

/** The console at the films, for one test. */
async function films(t, query = '', options) {
  const page = await open(`/table/Movie/items${query}`, { preparation: withFewRows, ...options });
  t.after(() => page.close());
  return page;
}

test('a film is found by a word of its title in one step', async (t) => {
  const page = await films(t);
  await ask(page, 'matrix');
  await said(page, /3 items returned, 3,201 scanned/);
  assert.deepEqual((await column(page, 'title')).sort(), ['The Matrix', 'The Matrix Reloaded', 'The Matrix Revolutions']);
});

test('the region in the browser is asked as the endpoint is', async (t) => {
  const page = await open('/welcome', { kind: 'browser', preparation: withFewRows });
  t.after(() => page.close());
  await page.getByRole('button', { name: /^Load sample data/ }).click();
  await page.getByRole('link', { name: /Movie\s*1,000/ }).click();
  await said(page, /250 of 1,000 scanned/);
  for (const [text, expected] of [
    ['matrix', /^Scan.*40 items returned, 1,000 scanned/],
    ['year = 1999 title = "The Wicker Matrix"', /^GetItem.*1 item/],
    ['SELECT title FROM Movie WHERE "year" = 1999 AND title = \'The Wicker Matrix\'', /^PartiQL.*1 item/],
    ['year = abc', /^ValidationException: The parameter cannot be converted to a numeric value: abc$/],
  ]) {
    await ask(page, text);
    await said(page, expected);
  }
});

test('a statement with curly quotes fails with the remedy', async (t) => {
  const page = await films(t, `?${new URLSearchParams({ q: 'SELECT * FROM Movie WHERE title = ‘Speed’' })}`);
  await said(page, /^ValidationException.*PartiQL requires straight quotes/);
});

test('a question stands in the address, and the way back leads to the one before', async (t) => {
  const page = await films(t, '?q=genre+%3D+Western+imdbRating+%3E%3D+8&sort=-imdbRating');
  await said(page, /^Query.*ByGenre · Partition key: genre · Sort key: imdbRating/);
  const { Items } = await documents.query({
    TableName: 'Movie',
    IndexName: 'ByGenre',
    KeyConditionExpression: 'genre = :g AND imdbRating >= :r',
    ExpressionAttributeValues: { ':g': 'Western', ':r': 8 },
    ScanIndexForward: false,
  });
  assert.deepEqual(
    await column(page, 'title'),
    Items.map(({ title }) => title),
  );
  await ask(page, 'year = 1999');
  await said(page, /^Query.*Movie · Partition key: year/);
  await page.goBack();
  await said(page, /^Query.*ByGenre/);
  assert.equal(await line(page).inputValue(), 'genre = Western imdbRating >= 8');
  await page.reload();
  await said(page, /^Query.*ByGenre/);
});

test('attributes, operators and values are offered, and taken with the keyboard', async (t) => {
  const page = await films(t);
  await grid(page).waitFor();
  await grid(page).press('/');
  await page.keyboard.type('gen');
  const options = page.getByRole('option');
  await options.filter({ hasText: 'partition key of ByGenre' }).waitFor();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  assert.equal(await line(page).inputValue(), 'genre ');
  await options.filter({ hasText: 'begins_with' }).waitFor();
  await page.keyboard.type('= Wes');
  await options.filter({ hasText: 'Western' }).waitFor();
  await shot(page, 'hints');
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Tab');
  assert.equal(await line(page).inputValue(), 'genre = Western ');
  await page.keyboard.press('Enter');
  await said(page, /Filter: genre/);
  assert.ok(await options.first().isHidden());
  await page.keyboard.press('Escape');
  assert.ok(await grid(page).evaluate((element) => element === document.activeElement));
});

test('keys are underlined, and attributes that nobody knows are wavy', async (t) => {
  const page = await films(t);
  await grid(page).waitFor();
  await line(page).fill('year = 1999 titel = x genre exists');
  const marks = await page
    .locator('.ask-paint span')
    .evaluateAll((all) => all.map((one) => [one.dataset.mark, one.textContent]));
  assert.deepEqual(marks, [
    ['key', 'year = 1999'],
    ['wrong', 'titel = x'],
    ['filter', 'genre exists'],
  ]);
  assert.equal(await page.locator('.ask-paint').textContent(), await line(page).inputValue());
});

test('a filter reads page after page, counts aloud, and can be stopped', async (t) => {
  const page = await films(t);
  await said(page, /250 of 3,201 scanned/);
  const late = await hold(page, asks('Scan'), 3);
  await ask(page, 'title contains Zodiac');
  await late.asked;
  await said(page, /^Scan.*\d returned, 750 of 3,201 scanned/);
  assert.match(await page.locator('.outcome').getByRole('status').innerText(), /\d returned, 750 of 3,201 scanned/);
  await page.getByRole('button', { name: 'Stop' }).click();
  late.release();
  await said(page, /Continue/);
  await page.getByRole('button', { name: 'Continue' }).click();
  await said(page, /1 item returned, 3,201 scanned/);
});

test('the last question counts, however long the one before takes', async (t) => {
  const page = await films(t);
  await said(page, /250 of 3,201 scanned/);
  const late = await hold(page, asks('Scan'));
  await ask(page, 'casablanca');
  await late.asked;
  await ask(page, 'year = 1999 title = "The Matrix"');
  await said(page, /^GetItem.*1 item/);
  const answered = page.waitForResponse((response) => asks('Scan')(response.request()));
  late.release();
  await answered;
  await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
  assert.deepEqual(await column(page, 'title'), ['The Matrix']);
});

test('what is typed right after Enter stays, though the browser tells of the new address later', async (t) => {
  const page = await films(t);
  await said(page, /250 of 3,201 scanned/);
  await line(page).fill('year = 1999');
  const typed = await line(page).evaluate(async (field) => {
    const told = new Promise((resolve) => addEventListener('hashchange', resolve));
    field.form.requestSubmit();
    // What the page does at once is done before the next key.
    for (let n = 0; n < 100; n += 1) await undefined;
    field.value = 'year = 2000';
    field.dispatchEvent(new InputEvent('input', { bubbles: true }));
    await told;
    await new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn)));
    return field.value;
  });
  assert.equal(typed, 'year = 2000');
});

test('without auto refresh, a change is announced, and Refresh keeps the scroll position', async (t) => {
  const film = { year: 1999, title: 'To be read again' };
  await documents.put({ TableName: 'Movie', Item: { ...film, note: 'old' } });
  t.after(() => documents.delete({ TableName: 'Movie', Key: film }));
  const page = await films(t, '?q=year+%3D+1999');
  await said(page, /^Query/);
  await setOption(page, 'Auto refresh', false);
  await grid(page).press('End');
  await rows(page).getByText('old', { exact: true }).waitFor();
  const top = await grid(page).evaluate((element) => element.scrollTop);
  assert.ok(top > 0);
  await documents.put({ TableName: 'Movie', Item: { ...film, note: 'written elsewhere' } });
  await said(page, /The table has changed/);
  assert.equal(await rows(page).getByText('written elsewhere').count(), 0);
  await page.getByRole('button', { name: 'Refresh', exact: true }).click();
  await rows(page).getByText('written elsewhere').waitFor();
  assert.equal(await grid(page).evaluate((element) => element.scrollTop), top);
  await setOption(page, 'Auto refresh', true);
});

test('C8: another index takes along what is asked, in its own way', async (t) => {
  const page = await films(t);
  await ask(page, 'year = 1999 title begins_with "The M"');
  await said(page, /^Query.*Sort key: title/);
  const titles = (await column(page, 'title')).sort();
  await page.getByLabel('Table or index').selectOption('ByGenre');
  await said(page, /^Scan.*ByGenre.*Omits items without genre or imdbRating.*\d items? returned, 2,\d+ scanned/);
  const others = (await column(page, 'title')).sort();
  assert.ok(others.length > 0 && others.every((title) => titles.includes(title)), others.join());
  assert.match(page.url(), /via=ByGenre/);
});

test('C10: a server that has come back empty shows one truth', async (t) => {
  const first = await startServer('--memory', '--control');
  await postSample(first.endpoint);
  // While it is away, nobody answers.
  const page = await films(t, '', { from: first, expected: /net::ERR_|EventSource/ });
  await said(page, /250 of 3,201 scanned/);
  await first.stop();
  const second = await startServer('--memory', '--control', '--port', new URL(first.endpoint).port);
  t.after(() => second.stop());
  // Auto refresh reconnects, and finds the table gone.
  await page.getByText('There is no table Movie in this region').waitFor();
  assert.equal(await page.getByRole('link', { name: /Movie/ }).count(), 0);
  assert.equal(await grid(page).count(), 0);
});

test('C11: a refusal stands below the line in the service’s own words, and no rows stay under it', async (t) => {
  const page = await films(t);
  const refusal = page.locator('.outcome[role=alert]');
  for (const [text, expected] of [
    ['year = abc', /^ValidationException: The parameter cannot be converted to a numeric value: abc$/],
    ['SELECT * FROM "Movie" WHERE', /^ValidationException: Statement wasn't well formed/],
    ['SELECT * FROM "Movie" WHERE "year" = ?', /^ValidationException: /],
    ['SELECT * FROM shop-orders', /^ValidationException: .*\. Quote names that contain a hyphen: "shop-orders"$/],
    ['genre =', /^Syntax error: genre = requires a value$/],
    ['SELECT * FRM x', /^ValidationException: Statement wasn't well formed/],
    ['(genre = Drama', /^Syntax error: unmatched \($/],
  ]) {
    await ask(page, 'year = 2003 title begins_with "The Matrix"');
    await said(page, /^Query.*2 items/);
    assert.ok((await found(page)) > 0);
    await ask(page, text);
    await refusal.filter({ hasText: expected }).waitFor();
    assert.equal(await found(page), 0, text);
    const [field, words] = [await line(page).boundingBox(), await refusal.boundingBox()];
    assert.ok(words.y - (field.y + field.height) < 20, 'it stands beside the line');
  }
  await shot(page, 'refused');
});

test('no rows are told of with what was likely meant', async (t) => {
  const page = await films(t);
  await ask(page, 'title = The Matrix');
  await page.getByText('No items match. Items scanned: 3,201.').waitFor();
  await page.getByRole('button', { name: 'title = "The Matrix"' }).click();
  await said(page, /1 item/);
  await ask(page, 'genre = western imdbRating > 8');
  await page.getByText('Values are case-sensitive').waitFor();
  await page.getByRole('button', { name: 'genre = Western imdbRating > 8' }).click();
  await said(page, /[1-9]\d* items/);
  await ask(page, 'Genre = Western');
  await page.getByText('No scanned item has the attribute Genre. Did you mean:').waitFor();
  await ask(page, 'year = 1999 imbdRating > 8');
  await page.getByRole('button', { name: 'year = 1999 imdbRating > 8' }).click();
  await said(page, /[1-9]\d* items/);
});

test('a statement that changes something runs when it is asked, and not because of an address', async (t) => {
  const film = { year: 2999, title: "A film of 'one' day" };
  const insert = `INSERT INTO "Movie" VALUE {'year': 2999, 'title': 'A film of ''one'' day', 'n': 12345678901234567890}`;
  const page = await films(t, `?${new URLSearchParams({ q: insert })}`);
  await said(page, /This statement modifies the table. Press Enter in the query field to run it./);
  assert.equal(await filmOf(film.year, film.title), undefined);
  await line(page).press('Enter');
  await said(page, /Done/);
  await page.getByRole('link', { name: /Movie\s*3,202/ }).waitFor();
  const where = `WHERE "year" = 2999 AND title = 'A film of ''one'' day'`;
  await ask(page, `SELECT n FROM "Movie" ${where} AND n = 12345678901234567890`);
  await said(page, /PartiQL.*1 item/);
  assert.deepEqual(await column(page, 'n'), ['12345678901234567890']);
  await ask(page, `UPDATE "Movie" SET note = 'seen' ${where} RETURNING ALL NEW *`);
  await said(page, /Done/);
  assert.deepEqual(await column(page, 'note'), ['seen']);
  await ask(page, `DELETE FROM "Movie" ${where}`);
  await page.getByRole('link', { name: /Movie\s*3,201/ }).waitFor();
  assert.equal(await filmOf(film.year, film.title), undefined);
  assert.ok(!page.url().includes('DELETE'), page.url());
});

test('asking again runs no statement that changes something', async (t) => {
  const page = await withTable(t, 'Counted', [{ id: 'a', n: 1 }]);
  const countOf = async () => (await documents.get({ TableName: 'Counted', Key: { id: 'a' }, ConsistentRead: true })).Item.n;
  await ask(page, `UPDATE "Counted" SET n = n + 1 WHERE id = 'a'`);
  await said(page, /Done/);
  await grid(page).focus();
  await page.keyboard.press('r');
  await page.getByTestId('notice').filter({ hasText: 'Not run: this statement modifies the table' }).waitFor();
  assert.equal(await countOf(), 2);
  const answered = page.waitForResponse((response) => asks('ExecuteStatement')(response.request()));
  await page.getByRole('button', { name: 'Run', exact: true }).click();
  await answered;
  assert.equal(await countOf(), 3);
});

test('a statement about another table leads there', async (t) => {
  const page = await withTable(t, 'Other', [{ id: 'a' }]);
  await ask(page, 'SELECT title FROM Movie WHERE "year" = 1999');
  await page.getByRole('heading', { name: 'Movie' }).waitFor();
  await said(page, /PartiQL.*\d+/);
  assert.ok((await found(page)) > 100);
});

test('vectors are searched by a near, with the nearest first', async (t) => {
  const items = Object.entries({ far: [9, 9], close: [1, 1], other: [1, 0] }).map(([id, v]) => ({
    id,
    tenant: id === 'other' ? 'y' : 'x',
    v,
  }));
  const page = await withTable(t, 'Vectors', items, {
    attributes: [{ AttributeName: 'tenant', AttributeType: 'S' }],
    request: {
      VectorIndexes: [
        {
          IndexName: 'ByMeaning',
          VectorAttribute: { AttributeName: 'v' },
          Dimensions: 2,
          DistanceFunction: 'EUCLIDEAN',
          SearchSchema: [{ AttributeName: 'tenant', SearchSchemaElementType: 'HASH' }],
          Projection: { ProjectionType: 'ALL' },
        },
      ],
    },
  });
  await page.getByLabel('Table or index').selectOption('ByMeaning');
  await said(page, /Enter a search vector with 2 dimensions/);
  await ask(page, 'near [1, 0] tenant = x');
  await said(page, /SearchVectors.*ByMeaning.*2 items/);
  assert.deepEqual(await column(page, 'id'), ['close', 'far']);
  assert.deepEqual(await column(page, 'Score'), ['1.00000', '12.04159']);
});
