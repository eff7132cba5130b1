// The frame of the console: what stays while views come and go.

import { useEffect } from 'preact/hooks';
import { Dock } from './frame/dock.js';
import { Notices } from './frame/notices.js';
import { Palette } from './frame/palette.js';
import { Side } from './frame/side.js';
import { Top } from './frame/top.js';
import { record } from './state/request-log.js';
import './frame/frame.css';
import { View } from './views/view.js';

export function App() {
  useEffect(record, []);
  return (
    <>
      <button type="button" class="skip" onClick={skip}>
        Skip to content
      </button>
      <Top />
      <Side />
      <main id="main" tabIndex={-1}>
        <View />
      </main>
      <Dock />
      <Notices />
      <Palette />
    </>
  );
}

function skip(): void {
  document.getElementById('main')?.focus();
}
