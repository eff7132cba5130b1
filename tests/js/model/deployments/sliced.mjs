// Tabs with time slices, which the package disables in Node. Each tab has a copy of that module, whose clock advances when it is read.

import { readFileSync } from 'node:fs';
import { currentTab } from '../../../support/fake-browser.mjs';
import { scaled } from '../../../support/scale.mjs';
import { switches } from '../patches.mjs';
import Tabs from './tabs.mjs';

const source = readFileSync(new URL('../../../../target/js/base/time-slice.js', import.meta.url), 'utf8');
const instantiate = new Function(
  '{ elapsedMs, hasTimers, isNode, nextTurn }',
  `${source.replace(/^import .*|^export /gm, '')} return { nextSlice, endPause, backlogs, finishBacklogs, isUnlimited };`,
);

export default class Sliced extends Tabs {
  static seeds = scaled([4], 12);
  /**
   * A tab loses the database while it opens it; another leads after the browser has dropped its locks.
   * In 581464, tabs without Web Locks restart while checkpoints fail.
   */
  static regressionSeeds = [8107, 8318, 581464];
  static optInFeatures = [];
  static scenarioCoverage = ['waits for a slice'];

  constructor(world) {
    super(world);
    const stepMs = world.random.pick([1, 3, 9]);
    const modules = new Map([[undefined, { nextSlice() {}, endPause() {}, isUnlimited() {}, backlogs: new Set() }]]);
    const create = (tab) => {
      let now = 0;
      const nextTurn = () => new Promise((resolve) => tab.browser.later(own, tab, resolve));
      const own = instantiate({ elapsedMs: () => (now += stepMs), hasTimers: true, isNode: () => false, nextTurn });
      const nextSlice = () => {
        const turn = own.nextSlice();
        if (turn !== undefined) world.count('waits for a slice');
        return turn;
      };
      return { ...own, nextSlice };
    };
    switches.slices = (tab = currentTab()) => modules.get(tab) ?? modules.set(tab, create(tab)).get(tab);
  }
}
