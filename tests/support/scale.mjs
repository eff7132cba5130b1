// The size of repeated tests. CI runs the reduced counts, and `TEST_SCALE=full` the full ones, in every browser.

const { TEST_SCALE = '' } = process.env;
if (!['', 'full'].includes(TEST_SCALE)) throw new Error(`TEST_SCALE is "full" or unset, not "${TEST_SCALE}".`);

export const isFullScale = TEST_SCALE === 'full';

/** Selects a number of seeds or iterations, a data size, or a list of cases. */
export const scaled = (reduced, full) => (isFullScale ? full : reduced);
