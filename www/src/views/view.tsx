// The view that the address names, or what has to come before it.

import { late } from '../parts/late.js';
import { Unsupported } from '../parts/unsupported.js';
import { backend } from '../state/connection.js';
import { route } from '../state/route.js';
import { tables } from '../state/tables.js';
import { supports } from '../state/target.js';
import { currentView, VIEW_NEEDS } from '../state/views.js';
import { BucketsPage } from './buckets/buckets.js';
import { Create } from './create/create.js';
import { Metrics } from './metrics/metrics.js';
import { hasObstacle, Obstacle } from './obstacle/obstacle.js';
import { Region } from './region/region.js';
import { TablePage } from './table/table-page.js';
import { TableList } from './tables/tables.js';
import { Welcome } from './welcome/welcome.js';

const Health = late(async () => (await import('./health/health.js')).Health);
const RequestLog = late(async () => (await import('./requests/requests.js')).RequestLog);

export function View() {
  const { path, query } = route.value;
  const view = currentView.value;
  const [, name = '', page = 'items'] = path;
  if (hasObstacle()) return <Obstacle />;
  if (view === undefined || (backend.value === undefined && !supports(VIEW_NEEDS[view])))
    return <p class="empty">Connecting…</p>;
  if (!supports(VIEW_NEEDS[view])) return <Unsupported needs={VIEW_NEEDS[view]} />;
  const isFirstRun = tables.value?.length === 0 && supports('samples');
  switch (view) {
    case 'table':
      return <TablePage name={name} page={page} />;
    case 'tables':
      return isFirstRun ? <Welcome /> : <TableList />;
    case 'health':
      return <Health />;
    case 'requests':
      return <RequestLog />;
    case 'metrics':
      return <Metrics />;
    case 'buckets':
      return <BucketsPage />;
    case 'create':
      return <Create />;
    case 'welcome':
      return <Welcome />;
    case 'region':
      // A story brings the table that it is about.
      return isFirstRun && query['story'] === undefined ? <Welcome /> : <Region />;
  }
}
