import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { VitePWA } from 'vite-plugin-pwa';

/** `vite preview` compresses only text. This serves the wasm module as a production host should. */
const compressedWasm = {
  name: 'compressed-wasm',
  configurePreviewServer({ config, middlewares }) {
    const assets = resolve(config.root, config.build.outDir, 'assets');
    for (const name of readdirSync(assets).filter((name) => name.endsWith('.wasm'))) {
      const body = gzipSync(readFileSync(join(assets, name)));
      const headers = { 'content-type': 'application/wasm', 'content-encoding': 'gzip', 'cache-control': 'max-age=31536000' };
      middlewares.use(`/assets/${name}`, (request, response, next) =>
        request.headers['accept-encoding']?.includes('gzip') ? response.writeHead(200, headers).end(body) : next(),
      );
    }
  },
};

export default {
  // The service worker precaches the page, its scripts and the wasm module. tasks.js registers it.
  // The module of an unoptimized Snowglobe build exceeds the default size limit.
  plugins: [VitePWA({ injectRegister: false, workbox: { maximumFileSizeToCacheInBytes: 25_000_000 } }), compressedWasm],
  // A `file:` dependency is a link: its files are outside this directory, beside another React.
  resolve: { dedupe: ['react'] },
  server: { fs: { allow: ['.', dirname(createRequire(import.meta.url).resolve('snowglobe/package.json'))] } },
};
