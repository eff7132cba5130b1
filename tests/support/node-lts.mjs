// The Node that runs the tools of tests/stacks.

import { findNodeLts } from '../../scripts/setup/conda.mjs';

export const nodeLts = await findNodeLts();

/** The options of a test that cannot run without it. */
export const NEEDS_LTS = { skip: nodeLts === undefined && 'it needs Node 24, or micromamba to install it' };
