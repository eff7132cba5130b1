// Which views the connected database has, and which one the URL selects.
import { computed } from '@preact/signals';
import { backend } from './connection.js';
import { frame, silence } from './region.js';
import { route } from './route.js';
import { type Capability, supports } from './target.js';

/** The capability that each view requires, by its name in the URL. */
export const VIEW_NEEDS = {
  tables: undefined,
  table: undefined,
  health: 'status',
  region: 'cluster',
  requests: 'requestLog',
  metrics: 'metrics',
  buckets: 'buckets',
  create: 'writes',
  welcome: 'samples',
} as const satisfies Record<string, Capability | undefined>;
export type ViewId = keyof typeof VIEW_NEEDS;

/** The first page. Undefined until the cluster has reported whether fault injection is enabled. */
const home = computed(() => {
  if (backend.value === undefined) return undefined;
  // A page's database always accepts faults, but its console is opened for the data.
  if (!supports('cluster') || backend.value.kind === 'page') return 'tables';
  if (supports('faults')) return 'region';
  return frame.value === undefined && silence.value === undefined ? undefined : 'tables';
});

/** The view that the URL selects, which may be unsupported. */
export const currentView = computed(() => {
  const [name = ''] = route.value.path;
  return Object.hasOwn(VIEW_NEEDS, name) ? (name as ViewId) : home.value;
});
