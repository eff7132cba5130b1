// The first visit to examples/todo on a slow network: its production build, served by its own `vite preview`, in Chromium.

import { existsSync } from 'node:fs';
import { chromiumPath } from '../scripts/lib/chromium.mjs';
import { launchChromium } from '../tests/support/chromium.mjs';
import { addTask, removeButton, todoProject } from '../tests/support/todo-project.mjs';
import { ANY_PORT, VITE } from '../tests/support/tool-project.mjs';
import { printTable, printTarget, timeCells } from './report.mjs';
import { summary } from './rounds.mjs';

const NETWORK = { offline: false, latency: 150, downloadThroughput: 1_600_000 / 8, uploadThroughput: 750_000 / 8 };
const INPUT_MS_MAX = 1500;
const STEPS = { paint: 'First paint', input: 'Accepts input', stored: 'First write is stored' };

/** Runs in the page, so that the times exclude the driver's polling. */
function recordTimes() {
  globalThis.times = {};
  new PerformanceObserver((list) => {
    times.paint ??= list.getEntriesByName('first-contentful-paint')[0]?.startTime;
  }).observe({ type: 'paint' });
  new MutationObserver(() => {
    if (document.querySelector('form')) times.input ??= performance.now();
    if (document.querySelector('[aria-label^=Remove]')) times.stored ??= performance.now();
  }).observe(document, { childList: true, subtree: true });
}

/** A new profile has empty caches and storage. */
async function visit(address) {
  const browser = await launchChromium();
  try {
    const page = await browser.context.newPage();
    const session = await browser.context.newCDPSession(page);
    await session.send('Network.enable');
    await session.send('Network.emulateNetworkConditions', NETWORK);
    await page.addInitScript(recordTimes);
    await page.goto(address);
    await addTask(page, 'Buy figs');
    await removeButton(page, 'Buy figs').waitFor();
    return await page.evaluate(() => times);
  } finally {
    await browser.close();
  }
}

export async function measureFirstPaint({ rounds }) {
  if (!existsSync(chromiumPath()) || !existsSync(new URL(`../tests/packaging/${VITE}`, import.meta.url))) {
    console.log('left out: first paint: it needs Chromium and the dependencies of tests/packaging');
    return;
  }
  const project = await todoProject();
  const visits = [];
  let server;
  try {
    await project.run(VITE, ['build']);
    server = await project.serve(VITE, ['preview', ...ANY_PORT]);
    while (visits.length < rounds) visits.push(await visit(server.address));
  } finally {
    await server?.stop();
    await project.remove();
  }
  const figure = (step) => summary(visits.map((times) => times[step]));
  printTable('First paint', [
    ['`examples/todo` at 1.6 Mbit/s and 150 ms, with gzip', 'Median', 'Best'],
    ...Object.entries(STEPS).map(([step, title]) => [title, ...timeCells(figure(step), 1000)]),
  ]);
  printTarget(figure('input').median <= INPUT_MS_MAX, `accepts input: target ${INPUT_MS_MAX} ms`);
}
