// Chromium for the console's tests, which open many short-lived pages.

import { QUIET } from '../../../scripts/lib/chromium.mjs';
import { launchLightChromium } from '../../support/chromium.mjs';
import { scaled } from '../../support/scale.mjs';

/** A page closes before optimised code pays for itself, and one process has less to start and to copy. Both save a fifth of the CPU time. */
const FLAGS = [
  '--single-process',
  '--js-flags=--max-optimized-bytecode-size=0 --no-maglev --single-threaded-gc --min-semi-space-size=32',
];

/** Drawing animations without a GPU would keep a core busy. `withMotion` turns them on for a page. */
export const launchForConsole = (viewport) =>
  launchLightChromium({ viewport, ...scaled({ args: [...QUIET, ...FLAGS], reducedMotion: 'reduce' }, {}) });
