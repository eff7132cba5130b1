// A smaller file for "Load sample data", for tests that only need some items in a browser's region.

import { readdirSync, readFileSync } from 'node:fs';
import { inRoot } from '../../../scripts/lib/paths.mjs';
import { isFullScale } from '../../support/scale.mjs';

const name = readdirSync(inRoot('www/dist/assets')).find((file) => /^movies-.*\.json$/.test(file));
const records = JSON.parse(readFileSync(inRoot('www/dist/assets', name), 'utf8')).filter(
  (record) => isFullScale || record['Release Date'].endsWith('1999'),
);

export const smallSample = {
  path: `/assets/${name}`,
  body: JSON.stringify(records),
  count: records.length.toLocaleString('en'),
};
