// An item as a text in plain or in DynamoDB JSON, and back.
import type { Item } from '../backend/backend.js';
import { formatJson, JsonSyntaxError } from '../backend/json.js';
import { type Fault, faultOf } from './faults.js';
import { itemOf, parseObject, plainItem, visible } from './plain-json.js';

export type TextForm = 'plain' | 'typed';

export function textOf(item: Item, form: TextForm): string {
  return visible(formatJson(form === 'plain' ? plainItem(item) : item, 2));
}

/** The item that a text is, or what is wrong with it: as JSON at a place in the text, or as an item at an attribute. */
export function itemFrom(text: string, form: TextForm): { readonly item: Item } | { readonly fault: Fault | JsonSyntaxError } {
  try {
    const value = parseObject(text);
    const item = form === 'plain' ? itemOf(value) : (value as Item);
    const fault = faultOf({ M: item });
    return fault === undefined ? { item } : { fault };
  } catch (error) {
    if (error instanceof JsonSyntaxError) return { fault: error };
    throw error;
  }
}
