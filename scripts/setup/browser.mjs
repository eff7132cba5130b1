// The browsers for tests: the ones that are installed, or Debian's.

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { StepFailed, say } from '../lib/terminal.mjs';
import { aptInstall, canInstall } from './apt.mjs';

/** The programs of each browser, by the environment variable that names them. Candidates are names on PATH, or absolute paths. */
const BROWSERS = {
  Chromium: {
    programs: {
      CHROMIUM: [
        'chromium',
        'chromium-browser',
        'google-chrome',
        'google-chrome-stable',
        '/Applications/Chromium.app/Contents/MacOS/Chromium',
        '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome',
      ],
      CHROMEDRIVER: ['chromedriver'],
    },
    // The tests prefer the headless shell, which starts in half the time.
    packages: ['chromium', 'chromium-driver', 'chromium-headless-shell'],
    hint: 'install Chromium (or Chrome) and the chromedriver of the same version',
  },
  Firefox: {
    programs: { FIREFOX: ['firefox-esr', 'firefox', '/Applications/Firefox.app/Contents/MacOS/firefox'] },
    packages: ['firefox-esr'],
    hint: 'install Firefox',
  },
  WebKit: {
    programs: { WEBKIT_DRIVER: ['WebKitWebDriver'], XVFB: ['Xvfb'] },
    packages: ['webkit2gtk-driver', 'xvfb'],
    hint: 'on Linux, install the WebDriver of WebKitGTK and Xvfb',
  },
};

export const BROWSER_NAMES = Object.keys(BROWSERS);

/** In CI a missing browser is a failure. Elsewhere its tests are skipped. */
export const browsersAreRequired = () => process.env.CI === 'true';

function locate(candidate) {
  const folders = candidate.startsWith('/') ? [''] : (process.env.PATH ?? '').split(delimiter);
  return folders.map((folder) => join(folder, candidate)).find((path) => existsSync(path));
}

/** The paths of a browser's programs, by their environment variables; undefined if one is missing. */
export function findBrowser(name) {
  const paths = Object.entries(BROWSERS[name].programs).map(([variable, candidates]) => [
    variable,
    process.env[variable] ?? candidates.map(locate).find(Boolean),
  ]);
  return paths.every(([, path]) => path !== undefined) ? Object.fromEntries(paths) : undefined;
}

export function missingBrowser(name) {
  const { programs, hint } = BROWSERS[name];
  return new StepFailed(
    `${name} is not installed.`,
    `${hint}. Programs that are not on PATH are taken from ${Object.keys(programs).join(' and ')}.`,
  );
}

/** Installs a browser if it is missing and that is permitted. Returns what `findBrowser` returns, or throws. */
export async function ensureBrowser(name = 'Chromium') {
  if (findBrowser(name) === undefined && canInstall()) await aptInstall(name, BROWSERS[name].packages);
  const found = findBrowser(name);
  if (found === undefined) throw missingBrowser(name);
  return found;
}

/** The environment variables of those browsers that are available. A missing one is reported, and throws only in CI. */
export async function availableBrowsers(names = BROWSER_NAMES) {
  const env = {};
  for (const name of names) {
    try {
      Object.assign(env, await ensureBrowser(name));
    } catch (error) {
      if (!(error instanceof StepFailed) || browsersAreRequired()) throw error;
      say(`${error.message}\nThe tests in ${name} are skipped. To run them, ${error.hint}`);
    }
  }
  return env;
}
