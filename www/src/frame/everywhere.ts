// What can be done from every view, by name or by a key.

import { listBackups } from '../state/backups.js';
import type { Command } from '../state/commands.js';
import { areLasting } from '../state/notices.js';
import { once } from '../state/once.js';
import { go, onward, route } from '../state/route.js';
import { tables } from '../state/tables.js';
import { supports } from '../state/target.js';
import { THEMES, theme } from '../state/theme.js';
import { VIEW_NEEDS, type ViewId } from '../state/views.js';
import { keywordsOf, supportedPages } from '../views/table/pages.js';
import { isHelpOpen } from './help.js';
import { currentFirst } from './palette-items.js';

/** The group of the commands that lead to another view. */
export const PLACES = 'Go to';
const opens = (view: ViewId) => ({ needs: VIEW_NEEDS[view], run: () => go([view]) });
export const EVERYWHERE: readonly Command[] = [
  {
    group: PLACES,
    name: 'Region',
    keywords: [
      'Cluster',
      'Availability Zones (AZ)',
      'Partitions',
      'Replicas',
      'Leaders',
      'Fault injection',
      'Generate load',
      'Timeline',
    ],
    keys: 'g r',
    ...opens('region'),
  },
  {
    group: PLACES,
    name: 'Metrics',
    keywords: [
      'CloudWatch',
      'Monitoring',
      'Consumed capacity',
      'Latency',
      'Throttle events',
      'Hot keys',
      'Contributor Insights',
    ],
    keys: 'g m',
    ...opens('metrics'),
  },
  {
    group: PLACES,
    name: 'Request log',
    keywords: ['Requests', 'Errors', 'Scanned count', 'Debug'],
    keys: 'g l',
    ...opens('requests'),
  },
  {
    group: PLACES,
    name: 'Buckets: export and import',
    keywords: ['Export to S3', 'Import from S3', 'Bulk put'],
    keys: 'g b',
    ...opens('buckets'),
  },
  { group: PLACES, name: 'Items', keys: 'g i', run: () => void goToItems() },
  {
    group: PLACES,
    name: 'Get started',
    keywords: ['Load sample data', 'Connect an application', 'Endpoint', 'AWS SDK', 'AWS CLI', 'boto3'],
    ...opens('welcome'),
  },
  { group: PLACES, name: 'Tables', keywords: ['List tables'], keys: 'g t', ...opens('tables') },
  {
    group: PLACES,
    name: 'Health',
    keywords: ['Status', 'Problems', 'Shards', 'Free space', 'Lag', 'Archive'],
    keys: 'g h',
    ...opens('health'),
  },
  {
    group: 'Table',
    name: 'Create table',
    keywords: ['New table', 'CreateTable', 'GSI', 'LSI', 'TTL'],
    ...opens('create'),
  },
  ...THEMES.map((name) => ({
    group: 'Theme',
    name: `Theme: ${name}`,
    keywords: ['Color mode', 'Colours'],
    run: () => {
      theme.value = name;
    },
  })),
  ...[true, false].map((isLasting) => ({
    group: 'Options',
    name: isLasting ? 'Notifications: keep until dismissed' : 'Notifications: dismiss automatically',
    run: () => {
      areLasting.value = isLasting;
    },
  })),
  {
    group: 'Help',
    name: 'Keyboard shortcuts',
    keys: '?',
    run: () => {
      isHelpOpen.value = true;
    },
  },
];

/** The items of the table that is shown, or else of the first one. */
async function goToItems(): Promise<void> {
  const goOn = onward();
  const [view, shown] = route.value.path;
  // A key may come before the tables are known.
  const [first] = tables.value ?? (await once(() => tables.value));
  const name = (view === 'table' ? shown : undefined) ?? first?.TableName;
  goOn(name === undefined ? [supports('writes') ? 'create' : 'tables'] : ['table', name, 'items']);
}

/** The pages of every table. */
export function tableCommands(): readonly Command[] {
  return currentFirst().flatMap(({ TableName }) =>
    supportedPages().map(([id, words]) => ({
      group: 'Table',
      name: `${TableName}: ${words}`,
      keywords: keywordsOf(id),
      run: () => go(['table', TableName, id]),
    })),
  );
}

/** The names of the tables that have backups. */
export async function backedUp(): Promise<ReadonlySet<string>> {
  if (!supports('backups') || !supports('writes')) return new Set();
  return new Set((await listBackups()).map(({ TableName }) => TableName));
}

/** Those of the tables with backups that are gone, and can be restored. */
export function goneTables(names: ReadonlySet<string>): readonly Command[] {
  if (tables.value === undefined) return [];
  const there = new Set(tables.value.map(({ TableName }) => TableName));
  const gone = [...names].filter((name) => !there.has(name));
  return gone.map((name) => ({
    group: 'Deleted table',
    name: `${name}: Restore from backup`,
    run: () => go(['table', name, 'backups']),
  }));
}
