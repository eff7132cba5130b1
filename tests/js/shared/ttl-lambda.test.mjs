// TTL in processes that are frozen after each response.

import { host } from '../model/host.mjs';
import { Lambda } from './hosts/compute.mjs';
import { testTtl } from './ttl-cases.mjs';

host.installImmediates();
await testTtl(() => new Lambda());
