// The same tenant with `spread`. It has up to about four shards.

import SingleObject from './object.mjs';

export default class Spread extends SingleObject {
  static seeds = 2;
  static regressionSeeds = [];
  splitBytes = 4_000;
}
