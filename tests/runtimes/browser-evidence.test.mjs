// What tests/support/browsers.mjs reports about a failed test.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Tab } from '../support/browsers/tab.mjs';
import { inEachBrowser, PAGE, serveSite } from '../support/browsers.mjs';
import { until } from '../support/storage.mjs';

const FAILING_PAGE = `${PAGE}<script>globalThis.fail = () => { throw new Error('a page error'); };</script>`;

inEachBrowser('evidence', (browser) => {
  browser.test('names the pending calls, console output, page errors and Web Locks of each tab', async (t) => {
    const { address } = await serveSite(t, { '/': FAILING_PAGE });
    const [holder, waiter] = [await browser.open(address), await browser.open(address)];
    await holder.evaluate(async () => {
      const released = new Promise((release) => Object.assign(globalThis, { release }));
      await new Promise((held) => navigator.locks.request('gate', () => Promise.all([held(), released])));
      console.warn('a warning', 7);
      setTimeout(fail);
    });
    const waiting = waiter.step('enter the gate', () => navigator.locks.request('gate', () => 'entered'));
    let evidence;
    await until(async () => {
      evidence = (await browser.evidence()).join('\n');
      return ['a warning', 'a page error', 'requested: gate'].every((text) => evidence.includes(text));
    });
    const [first, second] = evidence.split('Tab 2:');
    assert.match(first, /Pending calls: none.*console\.warn: a warning 7.*uncaught: .*a page error.*held: gate \(exclusive/s);
    assert.match(second, /Pending calls:\s+for \d+ ms: enter the gate\s+Console and page errors: none/);
    await holder.evaluate(() => release());
    assert.equal(await waiting, 'entered');
    assert.doesNotMatch((await browser.evidence()).join(), /enter the gate/);
  });
});

test('the evidence of a page that does not respond arrives within the deadline', async () => {
  const never = () => new Promise(() => {});
  const tab = new Tab({ run: never, log: never });
  void tab.evaluate(() => globalThis.hangs);
  const evidence = (await tab.evidence(10)).join('\n');
  assert.match(evidence, /ms: \(\) => globalThis\.hangs\n/);
  assert.match(evidence, /Web Locks:\n {2}unknown: no response within 10 ms$/);
});
