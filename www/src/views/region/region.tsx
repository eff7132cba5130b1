import { shown } from '../../state/player.js';
import { silence } from '../../state/region.js';
import { supports } from '../../state/target.js';
import { Acts } from './acts.js';
import { Happened } from './happened.js';
import { Scene } from './scene.js';
import { statusOf } from './status.js';
import { Timeline } from './timeline.js';
import { Weather } from './weather.js';
import './region.css';

/** The view of the region: its state, its picture, its controls and its events. */
export function Region() {
  return (
    <div class="region">
      <header>
        <State />
        {supports('faults') && <Acts />}
      </header>
      <Scene />
      <aside aria-label="Controls and events">
        <Weather />
        <Happened />
      </aside>
      <Timeline />
    </div>
  );
}

function State() {
  const frame = shown.value;
  if (silence.value !== undefined) return <h1 data-tone="bad">Connection lost</h1>;
  if (frame === undefined) return <h1 data-tone="plain">Region</h1>;
  const { tone, text } = statusOf(frame);
  return <h1 data-tone={tone}>{text}</h1>;
}
