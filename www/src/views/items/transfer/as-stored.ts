import type { Item } from '../../../backend/backend.js';

/** The item as the table returns it: a number has no zeros at the end of its fraction, so the version `1.10` becomes 1.1. */
export function asStored(item: Item): Item {
  return Object.fromEntries(
    Object.entries(item).map(([name, value]) => {
      const text = value['N'];
      return [name, typeof text === 'string' && /^-?\d+\.\d*0$/.test(text) ? { N: text.replace(/\.?0+$/, '') } : value];
    }),
  );
}
