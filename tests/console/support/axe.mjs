// Accessibility checks in both sizes and both colour schemes.

import { createRequire } from 'node:module';
import { scaled } from '../../support/scale.mjs';

const axe = createRequire(import.meta.resolve('@axe-core/playwright')).resolve('axe-core/axe.min.js');

/** What axe finds, by all its rules or by some. It runs in the page itself, once it was brought there: to join what it finds in frames takes much longer, and there are none. */
const faultsIn = (page, exclude, rules) =>
  page.evaluate(
    async (given) => {
      const runOnly = given.rules && { type: 'rule', values: given.rules };
      const { violations } = await globalThis.axe.run(
        { include: [document], exclude: given.exclude },
        // What passes is not told of.
        { resultTypes: ['violations'], ...(runOnly && { runOnly }) },
      );
      return violations.flatMap(({ id, nodes }) =>
        nodes.map(({ html, failureSummary }) => `${id}: ${html.slice(0, 160)}\n${failureSummary}`),
      );
    },
    { exclude, rules },
  );

/** Colours are all that differs between light and dark. */
const COLOURS = ['color-contrast'];
const [DESKTOP, PHONE] = [
  { width: 1440, height: 900 },
  { width: 390, height: 844 },
];
export const VARIANTS = scaled(
  [
    { colorScheme: 'light', ...DESKTOP },
    { colorScheme: 'dark', ...PHONE },
  ],
  [
    { colorScheme: 'light', ...DESKTOP },
    { colorScheme: 'dark', ...DESKTOP, rules: COLOURS },
    { colorScheme: 'light', ...PHONE },
    { colorScheme: 'dark', ...PHONE, rules: COLOURS },
  ],
);

/** The violations on a page. `exclude` lists selectors. */
export async function violationsIn(page, exclude = [], variants = VARIANTS) {
  await page.addScriptTag({ path: axe });
  const faults = [];
  for (const { colorScheme, rules, ...size } of variants) {
    await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
    await page.setViewportSize(size);
    for (const fault of await faultsIn(page, exclude, rules)) faults.push(`${colorScheme} ${size.width} ${fault}`);
  }
  return faults;
}
