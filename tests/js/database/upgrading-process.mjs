// The process that killed-upgrade.test.mjs kills.

import { Snowglobe } from 'snowglobe';
import { reportingUpgrade } from '../../support/doubled-prices.mjs';

const { options, page } = JSON.parse(process.argv[2]);
// The listener keeps it alive for as long as the test.
process.on('disconnect', () => process.exit(1));
await Snowglobe.open({ ...options, upgrade: reportingUpgrade(page, (hasSegments) => process.send(hasSegments)) });
