// Debian's `chromium-headless-shell` is Chromium without the browser's own windows. A launch or a tab takes half the CPU time.

import { existsSync } from 'node:fs';
import { isFullScale } from '../scale.mjs';

/** The shell that is installed beside `chromium`. Without one, and at full scale, it is `chromium` itself. */
export function preferShell(chromium) {
  const shell = `${chromium}-headless-shell`;
  return !isFullScale && existsSync(shell) ? shell : chromium;
}
