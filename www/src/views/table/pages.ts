import { type Capability, supports } from '../../state/target.js';

/** The pages of a table, by what the address calls them. */
const PAGES = {
  items: 'Items',
  keys: 'Keys and indexes',
  stream: 'Stream',
  expiry: 'Time to Live (TTL)',
  backups: 'Backups',
  capacity: 'Capacity',
  settings: 'Settings',
} as const;
export type PageId = keyof typeof PAGES;

export const PAGE_NEEDS: Readonly<Partial<Record<PageId, Capability>>> = {
  stream: 'streams',
  expiry: 'ttl',
  backups: 'backups',
  capacity: 'metrics',
};

export function supportedPages(): readonly (readonly [id: PageId, name: string])[] {
  return (Object.entries(PAGES) as [PageId, string][]).filter(([id]) => supports(PAGE_NEEDS[id]));
}

/** The terms that find each page in the command palette, besides its name. */
const PAGE_KEYWORDS: Readonly<Partial<Record<PageId, readonly string[]>>> = {
  items: [
    'Query',
    'Scan',
    'PartiQL',
    'SQL',
    'Filter',
    'Explore items',
    'Create item',
    'GetItem',
    'PutItem',
    'UpdateItem',
    'DeleteItem',
    'CSV',
    'JSON',
  ],
  keys: [
    'Create global secondary index (GSI)',
    'Global secondary index (GSI)',
    'Local secondary index (LSI)',
    'Vector index',
    'Delete index',
    'Partition key (PK, hash key)',
    'Sort key (SK, range key)',
    'Primary key',
    'Key schema',
    'Projection',
    'Access pattern',
  ],
  stream: ['DynamoDB Streams', 'Stream view type', 'Change data capture (CDC)', 'Records'],
  expiry: ['Expiration', 'Expiry', 'Expire items'],
  backups: ['Point-in-time recovery (PITR)', 'Continuous backups', 'Create backup', 'Restore table', 'Compare'],
  capacity: ['RCU', 'WCU', 'On-demand', 'Provisioned throughput', 'Auto scaling', 'Autoscaling', 'Cost', 'Price', 'Throttling'],
  settings: [
    'Delete table',
    'Deletion protection',
    'Update table',
    'Describe table',
    'Tags',
    'ARN',
    'Capacity mode',
    'Billing mode',
    'RCU',
    'WCU',
  ],
};

const KEYWORD_NEEDS: readonly (readonly [RegExp, Capability])[] = [
  [/^(Create|Put|Update|Delete|Restore)/, 'writes'],
  [/^(PartiQL|SQL)/, 'partiql'],
  [/^Vector/, 'vectorIndexes'],
  [/^Compare/, 'pastReads'],
  [/^Tags/, 'tags'],
];

/** The keywords of what the page offers on the connected database. */
export function keywordsOf(id: PageId): readonly string[] | undefined {
  return PAGE_KEYWORDS[id]?.filter((keyword) =>
    KEYWORD_NEEDS.every(([pattern, needs]) => supports(needs) || !pattern.test(keyword)),
  );
}
