// What the console takes from the package: prices, and how reports write them.
export { shownMoney, shownShare } from '../../../../../pkg-config/src/tools/rehearsal/numbers.js';
export { billOf, type Prices, pricesOf } from '../../../../../pkg-config/src/tools/rehearsal/prices.js';
