import { Icon } from '../parts/icon.js';
import { SideLink } from '../parts/side-link.js';
import { address } from '../state/route.js';
import { supports } from '../state/target.js';
import { currentView } from '../state/views.js';
import { TableLinks } from '../views/tables/table-links.js';
import { navigationLinks } from './navigation.js';
import { Saved } from './side-saved.js';
import './side.css';

/** The views, and the tables with the number of their items. */
export function Side() {
  return (
    <nav class="side" aria-label="Views">
      {navigationLinks().map(({ view, icon, label }) => (
        <SideLink key={view} path={[view]} icon={icon} words={label} isCurrent={view === currentView.value} />
      ))}
      <div class="side-title">
        <h2>Tables</h2>
        {supports('writes') && (
          <a href={address(['create'])} class="button bare" aria-label="Create table" title="Create table">
            <Icon name="plus" />
          </a>
        )}
      </div>
      <TableLinks />
      <Saved />
    </nav>
  );
}
