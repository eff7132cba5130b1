import { Icon } from '../parts/icon.js';
import { address } from '../state/route.js';
import { currentView } from '../state/views.js';
import { navigationLinks } from './navigation.js';
import { isPaletteOpen } from './palette.js';
import './dock.css';

/** The places of a phone, within reach of a thumb. */
export function Dock() {
  const current = currentView.value === 'table' ? 'tables' : currentView.value;
  // The dock has room for six entries. Search finds the buckets.
  const links = navigationLinks().filter(({ view }) => view !== 'buckets');
  return (
    <nav class="dock" aria-label="Main">
      {links.map(({ view, icon, label }) => (
        <a key={view} class="button bare" href={address([view])} aria-current={view === current ? 'page' : undefined}>
          <Icon name={icon} />
          {label}
        </a>
      ))}
      <button
        type="button"
        class="bare"
        onClick={() => {
          isPaletteOpen.value = true;
        }}
      >
        <Icon name="search" />
        Search
      </button>
    </nav>
  );
}
