// TTL in Workers. tests/runtimes/r2.test.mjs has it in workerd.

import assert from 'node:assert/strict';
import { Isolate } from './hosts/compute.mjs';
import { testTtl } from './ttl-cases.mjs';

await Isolate.install();
await testTtl(() => new Isolate(), {
  async 'deletions that exceed the subrequests do not fail the write'(fleet) {
    await fleet.backlog(1_000, { bytes: 6_000 });
    fleet.newHost = () => new Isolate({ isFreePlan: true });
    await fleet.cold(fleet.write(25));
    assert.equal(await fleet.count(), 1_025);
  },
});
