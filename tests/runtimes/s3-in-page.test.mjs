// `S3Storage` in a page, on a mock that sends S3's headers.

import assert from 'node:assert/strict';
import { inAllEngines, ONLY_CHROMIUM, serveSite } from '../support/browsers.mjs';

inAllEngines('S3Storage', (browser) => {
  browser.test('reads past the HTTP cache', ONLY_CHROMIUM, async (t) => {
    let value;
    // Without `Cache-Control`, a browser may reuse an object for a tenth of its age.
    const headers = { 'last-modified': new Date(Date.now() - 86_400_000).toUTCString() };
    const object = (_, response) => (value ? response.writeHead(200, headers) : response.writeHead(404)).end(value);
    const tab = await browser.open((await serveSite(t, { '/bucket/key': object })).address);
    const get = async () => {
      const { S3Storage } = await import('/dist/entries/browser.js');
      const bytes = await new S3Storage({ url: `${location.origin}/bucket` }).get('key');
      return bytes ? new TextDecoder().decode(bytes) : '';
    };
    for (value of ['first', 'second', '']) assert.equal(await tab.evaluate(get), value);
  });
});
