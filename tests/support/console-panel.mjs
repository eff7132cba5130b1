// Drives a console through its DOM, in a page of its own or in the panel of `snowglobe/console`.

import { fileURLToPath } from 'node:url';
import { isFullScale } from './scale.mjs';

export const NOTES = {
  TableName: 'Note',
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};

/** The console inside a Playwright page. */
export const panelOf = (page) => page.frameLocator('snowglobe-console iframe');

export const openTable = (view, name) => view.locator(`a[href^="#/table/${name}"]:visible`).first().click();

/** Opens every page of a table and every view in the sidebar. Returns their names. */
export async function visitAllViews(view, table) {
  await openTable(view, table);
  await view.getByRole('grid').waitFor();
  const linksIn = (selector) => view.locator(selector).evaluateAll((links) => links.map((link) => link.getAttribute('href')));
  const links = new Set([...(await linksIn('main nav a')), ...(await linksIn('.side a'))]);
  for (const href of links) {
    const link = view.locator(`:is(main nav, .side) a[href="${href}"]`).first();
    await link.click();
    // Lets the view send its requests.
    await link.page().waitForTimeout(150);
  }
  return [...links].map((href) => href.split('?')[0].split('/').at(-1));
}

/** At full scale, saves pictures at desktop and phone width to .tools/screenshots. */
export async function saveScreenshots(page, name) {
  if (!isFullScale) return;
  const desktop = page.viewportSize();
  for (const [device, size] of Object.entries({ phone: { width: 390, height: 780 }, desktop })) {
    await page.setViewportSize(size);
    const path = fileURLToPath(new URL(`../../.tools/screenshots/${name}-${device}.png`, import.meta.url));
    await page.screenshot({ path, caret: 'initial' });
  }
}
