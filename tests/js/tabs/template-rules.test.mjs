// ../template/rules.mjs in the tabs of the fake browser.
import { browserOf, loadPackage } from '../../support/fake-browser.mjs';
import { testHandles, testRules } from '../template/rules.mjs';

const { Snowglobe } = await loadPackage();

const start = (storage) => () => {
  const browser = browserOf(1);
  let tabs = 0;
  const wait = (ms) => browser.until(browser.tab('timer').run(() => new Promise((resolve) => setTimeout(resolve, ms))));
  return {
    get now() {
      return browser.now;
    },
    async open(options) {
      const tab = browser.tab(`tab ${++tabs}`);
      tab.isWorker = storage === 'opfs';
      const db = await browser.until(tab.run(() => Snowglobe.open({ storage, ...options })));
      const run = (work) => browser.until(tab.run(() => work(db)));
      return { run, close: () => run(() => db.close()).then(() => wait(2_000)) };
    },
    skip(ms) {
      browser.now += ms;
    },
    pass(ms) {
      this.skip(ms);
      return wait(12_000);
    },
  };
};

testRules('IndexedDB', start('indexeddb'));
for (const storage of ['indexeddb', 'opfs']) testHandles(storage, start(storage));
