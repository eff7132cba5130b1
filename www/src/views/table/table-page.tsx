// One table: its name, its pages, and the one that is shown.
import { useEffect, useRef } from 'preact/hooks';
import type { TableDescription } from '../../data/table.js';
import { late } from '../../parts/late.js';
import { Unsupported } from '../../parts/unsupported.js';
import { address } from '../../state/route.js';
import { tableNamed, tables, tablesProblem } from '../../state/tables.js';
import { supports } from '../../state/target.js';
import { Items } from '../items/items.js';
import { Backups } from './backups/backups.js';
import { BackupList, useBackups } from './backups/kept.js';
import { TableKeys } from './keys/keys.js';
import { PAGE_NEEDS, type PageId, supportedPages } from './pages.js';
import { Settings } from './settings/settings.js';
import './table-page.css';

const CONTENTS: Readonly<Record<PageId, (props: { table: TableDescription }) => preact.JSX.Element>> = {
  items: Items,
  keys: TableKeys,
  stream: late(async () => (await import('./stream/stream.js')).Stream),
  expiry: late(async () => (await import('./expiry/expiry.js')).Expiry),
  backups: Backups,
  capacity: late(async () => (await import('./capacity/capacity.js')).Capacity),
  settings: Settings,
};

export function TablePage({ name, page }: { name: string; page: string }) {
  const table = tableNamed(name);
  const pages = useRef<HTMLElement>(null);
  const isThere = table !== undefined;
  // A narrow screen shows only some of the pages' names.
  useEffect(() => {
    pages.current?.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'nearest' });
  }, [page, isThere]);
  if (table === undefined) return <Missing name={name} />;
  const shown = Object.hasOwn(CONTENTS, page) ? (page as PageId) : 'items';
  const Content = CONTENTS[shown];
  // What a page has learnt is not true of another table with the same name.
  const identity = `${name} ${table.TableId} ${table.CreationDateTime}`;
  return (
    <div class="table-page">
      <header>
        <h1>{name}</h1>
        <nav ref={pages} aria-label={`Pages of ${name}`}>
          {supportedPages().map(([id, words]) => (
            <a key={id} href={address(['table', name, id])} aria-current={id === shown ? 'page' : undefined}>
              {words}
            </a>
          ))}
        </nav>
      </header>
      {supports(PAGE_NEEDS[shown]) ? <Content key={identity} table={table} /> : <Unsupported needs={PAGE_NEEDS[shown]} />}
    </div>
  );
}

/** A table that is not there may have been deleted, or belong to the region of whoever sent the address. */
function Missing({ name }: { name: string }) {
  const { backups, problem, read } = useBackups(name);
  if (tablesProblem.value !== undefined)
    return <p class="empty problem">The tables could not be read: {tablesProblem.value}</p>;
  if (tables.value === undefined) return <p class="empty">Loading tables…</p>;
  return (
    <section class="empty">
      <h1>There is no table {name} in this region</h1>
      <p>
        It may have been deleted, or belong to another region.{' '}
        {supports('writes') && <a href={address(['create'], { name })}>Create it</a>}
      </p>
      {backups !== undefined && backups.length > 0 && (
        <div class="card">
          <h2>Backups of {name}</h2>
          <BackupList backups={backups} onChange={read} />
        </div>
      )}
      {problem !== undefined && <p class="problem">Its backups could not be read: {problem}</p>}
    </section>
  );
}
