import { formatJson } from '../../../backend/json.js';
import { isSame } from '../../../data/changes.js';
import { contrast } from '../../../data/contrast.js';
import { cellText, visible } from '../../../data/plain-json.js';
import { keyOf, type TableDescription, valueIn } from '../../../data/table.js';
import { timeOfDay } from '../../../data/words.js';
import { address } from '../../../state/route.js';
import type { StreamRecord } from './records.js';

const TONES = { INSERT: 'leaf', MODIFY: 'ice', REMOVE: 'coral' } as const;
const BRIEFLY = 3;
const BRIEF_LENGTH = 24;

/** One record: what has changed in a line, and the item before and after when it is opened. */
export function Record({ table, record }: { table: TableDescription; record: StreamRecord }) {
  const { eventName, dynamodb, userIdentity } = record;
  const { Keys, OldImage = {}, NewImage = {} } = dynamodb;
  const key = keyOf(table, Keys);
  const names = [...new Set([...Object.keys(OldImage), ...Object.keys(NewImage)])].filter((name) => !Object.hasOwn(Keys, name));
  const textsOf = (name: string, longest = Number.POSITIVE_INFINITY) =>
    contrast([valueIn(OldImage, name), valueIn(NewImage, name)], longest, '');
  // What comes from one image alone says nothing about a change.
  const hasBoth = dynamodb.OldImage !== undefined && dynamodb.NewImage !== undefined;
  const changed = names.filter((name) => !isSame(valueIn(OldImage, name), valueIn(NewImage, name)));
  return (
    <li>
      <details>
        <summary>
          <time>{timeOfDay(dynamodb.ApproximateCreationDateTime * 1_000)}</time>
          <span class="tag" data-tone={TONES[eventName]}>
            {userIdentity === undefined ? eventName : `${eventName} (TTL)`}
          </span>
          <b>{Object.values(key).map(cellText).join(' · ')}</b>
          <span class="brief">
            {hasBoth &&
              changed.slice(0, BRIEFLY).map((name) => {
                const [before, after] = textsOf(name, BRIEF_LENGTH);
                return (
                  <span key={name}>
                    {visible(name)} {before !== '' && <del>{before}</del>} {after !== '' && <ins>{after}</ins>}
                  </span>
                );
              })}
            {hasBoth && changed.length > BRIEFLY && <span>and {changed.length - BRIEFLY} more</span>}
          </span>
        </summary>
        <table>
          <thead>
            <tr>
              <th scope="col">Attribute</th>
              <th scope="col">Old image</th>
              <th scope="col">New image</th>
            </tr>
          </thead>
          <tbody>
            {names.map((name) => {
              const [before, after] = textsOf(name);
              return (
                <tr key={name} data-changed={hasBoth && changed.includes(name)}>
                  <th scope="row">{visible(name)}</th>
                  <td>{before}</td>
                  <td>{after}</td>
                </tr>
              );
            })}
          </tbody>
        </table>
        {names.length === 0 && <p class="quiet">This record has only the key attributes.</p>}
        <p>
          <a href={address(['table', table.TableName, 'items'], { item: formatJson(key) })}>Open the item</a>
        </p>
      </details>
    </li>
  );
}
