import '@fontsource-variable/atkinson-hyperlegible-next/index.css';
import { isProxied } from './state/host.js';
import '@fontsource-variable/atkinson-hyperlegible-mono/index.css';
import './style/tokens.css';
import './style/base.css';
import { render } from 'preact';
import { App } from './app.js';
import './state/follow.js';
import { start } from './state/connection.js';
import { prepareOffline } from './state/offline.js';
import { startProxy } from './state/proxy-connection.js';

if (isProxied) startProxy();
else void start().then(prepareOffline);
const root = document.getElementById('app');
if (root) render(<App />, root);
