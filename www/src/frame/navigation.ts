import { supports } from '../state/target.js';
import { VIEW_NEEDS } from '../state/views.js';

const LINKS = [
  { view: 'tables', icon: 'table', label: 'Tables' },
  { view: 'health', icon: 'pulse', label: 'Health' },
  { view: 'region', icon: 'house', label: 'Region' },
  { view: 'requests', icon: 'list', label: 'Requests' },
  { view: 'metrics', icon: 'chart', label: 'Metrics' },
  { view: 'buckets', icon: 'bucket', label: 'Buckets' },
] as const;

/** The links of the sidebar and the dock. */
export const navigationLinks = () => LINKS.filter(({ view }) => supports(VIEW_NEEDS[view]));
