// `snowglobe/core` rejects exactly what the table of capabilities says.

import { Snowglobe } from 'snowglobe/core';
import { MISSING, NEEDS_MODULE, NOTES } from '../core/support.mjs';
import { testCapabilities } from './probes.mjs';

testCapabilities('core', {
  ...NEEDS_MODULE,
  rejection: MISSING.message,
  tolerated: ['cluster.advance', 'cluster.close'],
  async open(options, use) {
    const db = await Snowglobe.open({ storage: 'memory', ...options, template: NOTES });
    await use(db).finally(() => db.close());
  },
});
