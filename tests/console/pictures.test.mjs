// What the console looks like: each address, on a desk and on a phone, in light and dark. The pictures go to .tools/screenshots.
// The variants that are not compared are only taken at full scale.
//
// References are compared in two of the four variants, which have both sizes and both sets of colours. They are of one Chromium, because
// another one draws letters otherwise. `RENEW_PICTURES=1` makes them anew.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { QUIET } from '../../scripts/lib/chromium.mjs';
import { launchChromium } from '../support/chromium.mjs';
import { isFullScale } from '../support/scale.mjs';
import { compare, referenceOf } from './support/likeness.mjs';
import { troubledStatus } from './support/status.mjs';
import { liveHalfAnHour, liveTwoMinutes, openStillRegion } from './support/still.mjs';

const references = fileURLToPath(new URL('pictures/', import.meta.url));
const screenshots = fileURLToPath(new URL('../../.tools/screenshots/', import.meta.url));
const MADE_BY = join(references, 'made-by.txt');
const isRenewing = process.env.RENEW_PICTURES === '1';

/** The share of the pixels that may differ. */
const DIFFERENCE_MAX = 0.001;
/** A picture may be taken before the page has drawn everything. Then another one is taken, so often in all views together. */
let tries = 200;
const PAUSE_MS = 100;

/** Lets the page go on drawing. False once that was hoped for often enough. */
async function isWorthAnother() {
  tries -= 1;
  await pause(PAUSE_MS);
  return tries > 0;
}

/** The colours that are compared come first. */
const SIZES = {
  desk: { width: 1440, height: 900, colours: ['light', 'dark'] },
  phone: { width: 390, height: 844, colours: ['dark', 'light'] },
};
const LIVELY = 'http://localhost:8000';
const EMPTY = 'http://localhost:8001';
const film = encodeURIComponent(JSON.stringify({ year: { N: '1999' }, title: { S: 'The Wicker Matrix' } }));

/** An address, and what says that all is there. */
const VIEWS = {
  region: ['/region', (page) => page.getByText('Recovered: Order')],
  tables: ['/tables', (page) => page.getByRole('rowheader', { name: 'Session' })],
  health: ['/health', (page) => page.getByRole('heading', { name: 'Critical' })],
  metrics: ['/metrics?scope=Order&minutes=60', (page) => page.locator('.hottest li').first()],
  items: ['/table/Movie/items?q=genre = Drama imdbRating >= 8', (page) => page.getByText('23 items')],
  keys: ['/table/Movie/keys', (page) => page.getByText('Not shown:')],
  // After another view, because only a new grid scrolls to the open item.
  item: [`/table/Movie/items?item=${film}`, (page) => page.getByText('No changes')],
  stream: ['/table/Order/stream', (page) => page.locator('.records > li').first()],
  expiry: ['/table/Session/expiry', (page) => page.getByText('Scanned all 40 items')],
  backups: ['/table/Movie/backups', (page) => page.getByText('No backups')],
  capacity: ['/table/Order/capacity?minutes=60&mode=autoscaled', (page) => page.getByText('per month').first()],
  settings: ['/table/Order/settings', (page) => page.getByText('No tags')],
  create: ['/create', (page) => page.getByRole('button', { name: 'Create table' })],
  welcome: ['/welcome', (page) => page.getByText('Explore sample data')],
};

/** At the reduced scale, the other views are compared only on the desktop. */
const ON_PHONE = ['region', 'items', 'item', 'create'];

let regions;
let browser;
let madeBy;
let isCompared;

before(async () => {
  regions = [await openStillRegion(), await openStillRegion()];
  await liveHalfAnHour(regions[0].db);
  const [lively, empty] = regions.map(({ port }) => `127.0.0.1:${port}`);
  browser = await launchChromium({
    // The page shows its address, which is to be the same each time.
    args: [...QUIET, `--host-resolver-rules=MAP localhost:8000 ${lively}, MAP localhost:8001 ${empty}`],
    timezoneId: 'UTC',
    locale: 'en-GB',
    reducedMotion: 'reduce',
  });
  await mkdir(screenshots, { recursive: true });
  await mkdir(references, { recursive: true });
});
after(async () => {
  await browser?.close();
  for (const region of regions ?? []) await region.close();
});

/** A page whose clock stands. The time that it shows is then the region's. */
async function open(origin) {
  const page = await browser.context.newPage();
  page.setDefaultTimeout(120_000);
  await page.addInitScript(() => {
    performance.now = () => 0;
  });
  await page.route('**/_snowglobe/status', (route) => route.fulfill({ json: troubledStatus(24) }));
  await page.goto(`${origin}/#/region`);
  await page.locator('main h1').first().waitFor();
  await page.evaluate(() => document.fonts.ready);
  return page;
}

const shoot = (page) => page.screenshot({ timeout: 60_000 });

/** A picture after which another one was the same. */
async function settled(page) {
  let before = await shoot(page);
  while (await isWorthAnother()) {
    const now = await shoot(page);
    if (now.equals(before)) return now;
    before = now;
  }
  throw new Error('The page never stands still');
}

/** Takes the pictures of a view, and compares one of them. Answers what is wrong with it. */
async function look(page, canvas, name, size) {
  const reference = join(references, `${name}-${size}.webp`);
  const [compared, other] = SIZES[size].colours;
  const file = (colours, more = '') => join(screenshots, `${name}-${size}-${colours}${more}.png`);
  await page.emulateMedia({ colorScheme: compared });
  let fault;
  if (isRenewing) {
    const picture = await settled(page);
    await writeFile(file(compared), picture);
    await writeFile(reference, await referenceOf(canvas, picture));
  } else if (isCompared) {
    fault = await differs(page, canvas, reference, { picture: file(compared), difference: file(compared, '-difference') });
  } else await writeFile(file(compared), await shoot(page));
  if (isFullScale) {
    await page.emulateMedia({ colorScheme: other });
    await writeFile(file(other), await shoot(page));
  }
  return fault;
}

async function differs(page, canvas, reference, files) {
  await rm(files.difference, { force: true });
  if (!existsSync(reference)) return `${reference} is missing`;
  const expected = await readFile(reference);
  for (;;) {
    const picture = await shoot(page);
    const { share, difference } = await compare(canvas, picture, expected);
    const isLike = share <= DIFFERENCE_MAX;
    if (!isLike && (await isWorthAnother())) continue;
    await writeFile(files.picture, picture);
    if (isLike) return undefined;
    if (difference !== undefined) await writeFile(files.difference, difference);
    return `${(share * 100).toFixed(2)} % of the pixels differ from ${reference}: see ${files.difference}`;
  }
}

test('the console looks as it did', async (t) => {
  const page = await open(LIVELY);
  const canvas = await browser.context.newPage();
  const { product } = await (await browser.context.newCDPSession(page)).send('Browser.getVersion');
  madeBy = `${product} ${process.platform} ${process.arch}\n`;
  const known = existsSync(MADE_BY) ? await readFile(MADE_BY, 'utf8') : '';
  isCompared = known === madeBy;
  if (isRenewing) await writeFile(MADE_BY, madeBy);
  await liveTwoMinutes(regions[0].db);
  const first = await open(EMPTY);
  const faults = [];
  for (const [size, { width, height }] of Object.entries(SIZES)) {
    await page.setViewportSize({ width, height });
    for (const [name, [path, isThere]] of Object.entries(VIEWS)) {
      if (size === 'phone' && !isFullScale && !isRenewing && !ON_PHONE.includes(name)) continue;
      await page.evaluate((next) => {
        location.hash = next;
      }, path);
      await isThere(page).waitFor();
      faults.push(await look(page, canvas, name, size));
    }
    await first.setViewportSize({ width, height });
    await first.getByText('Load sample data').waitFor();
    faults.push(await look(first, canvas, 'first-run', size));
  }
  assert.deepEqual(faults.filter(Boolean), []);
  // Last, so that a view that does not load still fails the test.
  if (!isCompared && !isRenewing)
    t.skip(`not applicable: this is ${madeBy.trim()}, and the references are from ${known.trim()}`);
});
