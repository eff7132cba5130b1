// One request of the log, which expands to its keys, expressions and error message.
import { Component, Fragment } from 'preact';
import type { LoggedRequest, LoggedTable } from 'snowglobe';
import type { Item } from '../../backend/backend.js';
import { valueWords } from '../../data/item-words.js';
import { cellText, visible } from '../../data/plain-json.js';
import { amount, count, dateAndTime, timeOfDay } from '../../data/words.js';
import { address } from '../../state/route.js';
import { tableNamed } from '../../state/tables.js';
import { idOf, isWhole } from '../items/grid/id.js';
import { resolve } from './resolve.js';

/** A read is flagged if it returns less than this share of at least so many items. */
const WASTEFUL = { share: 0.1, scanned: 100 };

interface Props {
  readonly request: LoggedRequest;
}

/** A request never changes, so its row is drawn again only when it is expanded. */
export class RequestRow extends Component<Props, { isOpen: boolean }> {
  override shouldComponentUpdate(_: Props, { isOpen }: { isOpen: boolean }): boolean {
    return isOpen !== this.state.isOpen;
  }

  override render({ request }: Props) {
    const { at, operation, tables, error, isPartial, scanned, returned = 0, readUnits, writeUnits } = request;
    const isWasteful = scanned !== undefined && scanned >= WASTEFUL.scanned && returned < scanned * WASTEFUL.share;
    const capacity = [readUnits > 0 && amount(readUnits, 'RCU', 'RCU'), writeUnits > 0 && amount(writeUnits, 'WCU', 'WCU')];
    return (
      <li>
        <details onToggle={(event) => this.setState({ isOpen: event.currentTarget.open })}>
          <summary>
            <time class="quiet">{timeOfDay(at)}</time>
            <b>{operation}</b>
            <span>{tables.map(placeOf).join(', ')}</span>
            <span>{keySummary(tables)}</span>
            <span class="number">
              {scanned !== undefined && (
                <span class={isWasteful ? 'tag' : undefined} data-tone="lamp">
                  {count(returned)}
                  <span class="unit"> returned</span> / {count(scanned)}
                  <span class="unit"> scanned</span>
                </span>
              )}
            </span>
            <span class="number">{capacity.filter(Boolean).join(', ')}</span>
            <span class="tag" data-tone={error ? 'coral' : isPartial ? 'lamp' : undefined}>
              {error?.name ?? (isPartial ? 'Unprocessed items' : 'OK')}
            </span>
          </summary>
          {this.state.isOpen && <Details request={request} />}
        </details>
      </li>
    );
  }
}

const placeOf = ({ table, index }: LoggedTable) => visible(index === undefined ? table : `${table} / ${index}`);

function keySummary(tables: readonly LoggedTable[]): string {
  const [first] = tables.flatMap(({ keys }) => keys);
  const more = tables.reduce((sum, { keyCount }) => sum + keyCount, -1);
  const key = Object.values(first ?? {}).map((value) => valueWords(value));
  return key.join(' · ') + (more > 0 ? ` and ${count(more)} more` : '');
}

function Details({ request: { at, tables, expressions, placeholders = {}, error } }: Props) {
  return (
    <dl>
      <dt>Time</dt>
      <dd>{dateAndTime(at)}</dd>
      {error !== undefined && (
        <>
          <dt>Error</dt>
          <dd class="problem">{visible([error.name, error.message].filter(Boolean).join(': '))}</dd>
        </>
      )}
      {Object.entries(expressions).map(([name, text]) => (
        <Fragment key={name}>
          <dt>{name}</dt>
          <Expression sent={text} resolved={resolve(name, text, placeholders)} />
        </Fragment>
      ))}
      {tables
        .filter(({ keyCount }) => keyCount > 0)
        .map((access) => (
          <Fragment key={access.table}>
            <dt>Keys in {placeOf(access)}</dt>
            <dd>
              {access.keys.map((key, n) => (
                <KeyLink key={n} access={access} value={key} />
              ))}
              {access.keyCount > access.keys.length && <small>{count(access.keyCount - access.keys.length)} not listed</small>}
            </dd>
          </Fragment>
        ))}
    </dl>
  );
}

function Expression({ sent, resolved }: { sent: string; resolved: string }) {
  return (
    <dd>
      <code>{visible(resolved)}</code>
      {resolved !== sent && (
        <p class="quiet">
          Sent as <code>{visible(sent)}</code>
        </p>
      )}
    </dd>
  );
}

/** A primary key links to its item. */
function KeyLink({ access, value }: { access: LoggedTable; value: Item }) {
  const table = tableNamed(access.table);
  const parts = Object.entries(value).map(([name, part]) => `${visible(name)} = ${cellText(part)}`);
  const text = <code>{parts.join(', ')}</code>;
  if (table === undefined || !isWhole(table, value)) return <div>{text}</div>;
  return (
    <div>
      <a href={address(['table', access.table, 'items'], { item: idOf(table, value) })}>{text}</a>
    </div>
  );
}
