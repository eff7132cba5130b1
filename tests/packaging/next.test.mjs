// Next.js with webpack, on the Node of the tests: server routes are bundled, and there `import.meta.url` is none that files can be found by.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { EXPECTED } from '../runtimes/smoke.mjs';
import { toolProject } from '../support/tool-project.mjs';

describe('Next.js', () => {
  let project;
  before(async () => {
    project = await toolProject('stacks');
    await project.write({
      'app/layout.js': 'export default ({ children }) => <html><body>{children}</body></html>;',
      'app/api/route.js': `
        import * as snowglobe from 'snowglobe';
        import { smoke } from '../../smoke.mjs';
        export const dynamic = 'force-dynamic';
        export const GET = async () => Response.json(await smoke(snowglobe));`,
    });
  });
  after(() => project.remove());

  test('runs the whole program in a server route', async (t) => {
    const server = await project.serve('node_modules/next/dist/bin/next', ['dev', '--webpack', '--port', '0']);
    t.after(() => server.stop());
    const response = await fetch(`${server.address}/api`);
    assert.equal(response.status, 200, await response.clone().text());
    assert.deepEqual(await response.json(), EXPECTED);
  });
});
