// The columns of a key-value store's table: key, value and expiry. The store's other attributes are hidden until a person chooses them.
import type { Item } from '../../../backend/backend.js';
import { KV_INTERNAL, kvDefect, kvExpiry, kvValue, kvValueText } from '../../../data/kv.js';
import { cellText } from '../../../data/plain-json.js';
import { dateAndTime } from '../../../data/words.js';
import { Attribute, type Attributes } from '../attributes.js';
import { type Choices, type Column, columnOf, type Wishes } from './columns.js';

const PLAIN = { type: undefined, key: -1, isEdge: false, places: -1 };
/** The shares of the screen's width let a phone show all three columns. */
const DERIVED: readonly Column[] = [
  {
    ...PLAIN,
    name: 'val',
    label: 'value',
    width: 200,
    track: 'minmax(min(200px, 30vw), 1fr)',
    read: kvValue,
    show: (item) => ({ text: kvValueText(item), warning: kvDefect(item)?.label }),
  },
  { ...PLAIN, name: 'expiresMs', label: 'expiry', width: 220, track: 'min(220px, 27vw)', show: expiryOf },
];
const KEY_WIDTH_MAX = 340;

function expiryOf(item: Item) {
  const ms = kvExpiry(item);
  if (ms === undefined) return { text: cellText(item['expiresMs'] ?? item['expires']) };
  return { text: dateAndTime(ms), warning: 'expiresMs' in item && ms <= Date.now() ? 'Expired' : undefined };
}

export function kvChoicesOf(attributes: Attributes, names: ReadonlySet<string>, wishes: Wishes): Choices {
  const others = attributes.all.filter(({ name }) => names.has(name) && !['sk', 'val', 'doc', 'expiresMs'].includes(name));
  return [
    ...DERIVED.map(({ name, label }) => ({ attribute: new Attribute(name), label, isShown: wishes[name] !== false })),
    ...others.map((attribute) => {
      const isInternal = KV_INTERNAL.includes(attribute.name);
      return {
        attribute,
        isInternal,
        isShown: Object.hasOwn(wishes, attribute.name) ? wishes[attribute.name] === true : !isInternal,
      };
    }),
  ];
}

export function kvColumnsOf(attributes: Attributes, names: ReadonlySet<string>, wishes: Wishes): readonly Column[] {
  const key = columnOf(attributes.of('sk'), 1, true, KEY_WIDTH_MAX);
  const others = kvChoicesOf(attributes, names, wishes)
    .filter(({ isShown }) => isShown)
    .map(({ attribute }) => DERIVED.find(({ name }) => name === attribute.name) ?? columnOf(attribute, -1, false));
  return [{ ...key, label: 'key', type: undefined, track: `min(${key.width}px, 34vw)` }, ...others];
}
