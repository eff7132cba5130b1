// The items of a rehearsal: what their attributes have, and how large they are.
import { virtualEpochMs } from 'snowglobe';
import { expect } from '../../base/checks.js';
import type { AttributeValue, CreateTableInput } from '../../base/types/api.js';
import { DAY_SECONDS, HOUR_SECONDS } from './load.js';
import type { ItemsPlan, LoadLine } from './plan.js';

export type Item = Record<string, AttributeValue>;

/** What makes an item what it is: the number of its key, its own number, and when it is written. */
export interface Identity {
  key: number;
  n: number;
  /** In milliseconds since the rehearsal began. */
  ms: number;
}

const FIELDS = ['key', 'n', 'day', 'hour', 'minute', 'time'] as const;
export type Field = (typeof FIELDS)[number];

/** A text, or a field and what its number is divided by: `{key%10}` has the remainder. */
type Part = string | { readonly field: Field; readonly modulus: number | undefined };

/** @throws TypeError for a text with an unknown field */
export function checkTemplate(where: string, text: unknown): void {
  expect(typeof text === 'string', where, text, "a string such as 'user-{key}'");
  partsOf(where, text as string);
}

function partsOf(where: string, text: string): Part[] {
  return text.split(/(\{[^}]*\})/).flatMap((piece): Part[] => {
    if (!piece.startsWith('{')) return piece === '' ? [] : [piece];
    const [, name = '', modulus] = /^\{(\w+)(?:%([1-9]\d{0,8}))?\}$/.exec(piece) ?? [];
    const isNumber = name === 'key' || name === 'n';
    if (!FIELDS.includes(name as Field) || (modulus !== undefined && !isNumber)) {
      const known = FIELDS.map((field) => `{${field}}`).join(', ');
      throw new TypeError(`${where} has ${piece}; use ${known}, or a remainder such as {key%10}`);
    }
    return [{ field: name as Field, modulus: modulus === undefined ? undefined : Number(modulus) }];
  });
}

/** The texts of a moment, which many items share. */
class Moment {
  private second = -1;
  private iso = '';

  text(field: Field, ms: number): string {
    const second = Math.floor(ms / 1_000);
    if (second !== this.second) {
      this.second = second;
      this.iso = new Date(virtualEpochMs + second * 1_000).toISOString();
    }
    if (field === 'day') return this.iso.slice(0, 10);
    if (field === 'hour') return this.iso.slice(0, 13);
    if (field === 'minute') return this.iso.slice(0, 16);
    return `${this.iso.slice(0, 20)}${String(Math.floor(ms - Math.floor(ms / 1_000) * 1_000)).padStart(3, '0')}Z`;
  }
}

/** The names of the key attributes of a table or an index. A GSI can have several of each kind. */
export interface KeyNames {
  readonly partition: readonly string[];
  readonly sort: readonly string[];
}

export function keyNames(schema: CreateTableInput['KeySchema'] = []): KeyNames {
  const names = (type: string): string[] =>
    schema.filter(({ KeyType }) => KeyType === type).map(({ AttributeName = '' }) => AttributeName);
  return { partition: names('HASH'), sort: names('RANGE') };
}

/** How many values some attributes take together. */
export interface Cardinality {
  /** The number of values due to `{key}`; infinite without a modulus. */
  readonly keys: number;
  /** The number of values due to `{n}`; infinite without a modulus, or with `{time}`. */
  readonly sequence: number;
  /** The interval at which `{day}`, `{hour}` or `{minute}` start new values; infinite without them. */
  readonly seconds: number;
}

const FIELD_SECONDS = { day: DAY_SECONDS, hour: HOUR_SECONDS, minute: 60 };

/** The period of two counters together. */
export function commonPeriod(one: number, other: number): number {
  if (!Number.isSafeInteger(one * other)) return Infinity;
  let [divisor, rest] = [one, other];
  while (rest > 0) [divisor, rest] = [rest, divisor % rest];
  return (one * other) / divisor;
}

/** The template of an attribute. */
interface Attribute {
  readonly parts: readonly Part[];
  readonly type: string | undefined;
}

const DEFAULT_BYTES = 400;
const DEFAULT_KEYS = 1_000;
/** Sorts after every value. */
export const LAST = '\uffff';

/** Makes the items of a table. */
export class ItemMaker {
  readonly key: KeyNames;
  readonly keys: number;
  readonly bytes: number;
  readonly stored: number;
  /** The number of keys that have items at the start; all keys if the table is empty. */
  readonly storedKeys: number;
  /** The time from the put of an item to its expiry; infinite without a TTL. */
  readonly ttlSeconds: number;
  /** The cardinality of the primary key. */
  readonly primary: Cardinality;
  /** The common period of all placeholders such as `{n%4}`. */
  readonly period: number;
  private readonly templates = new Map<string, Attribute>();
  private readonly moment = new Moment();
  private readonly paddings = new Map<number, string>();

  constructor(table: CreateTableInput, plan: ItemsPlan = {}) {
    this.key = keyNames(table.KeySchema);
    this.keys = plan.keys ?? DEFAULT_KEYS;
    this.bytes = plan.bytes ?? DEFAULT_BYTES;
    this.stored = plan.stored ?? this.keys;
    this.storedKeys = Math.min(this.keys, this.stored || this.keys);
    this.ttlSeconds = (plan.ttlDays ?? Infinity) * DAY_SECONDS;
    // Sort keys differ from item to item unless the plan says what they are.
    const usual = (name: string): string => (this.key.sort.includes(name) ? '{time}' : '{key}');
    const types = new Map(
      table.AttributeDefinitions?.map(({ AttributeName, AttributeType }) => [AttributeName, AttributeType]),
    );
    const texts = Object.fromEntries([...types.keys()].map((name) => [name!, usual(name!)]));
    for (const [name, text] of Object.entries({ ...texts, ...plan.attributes })) {
      this.templates.set(name, { parts: partsOf(name, text), type: types.get(name) });
    }
    this.primary = this.cardinality([...this.key.partition, ...this.key.sort]);
    const parts = [...this.templates.values()].flatMap((attribute) => attribute.parts);
    const moduli = parts.map((part) => (typeof part === 'object' && part.field === 'n' ? (part.modulus ?? 1) : 1));
    this.period = moduli.reduce(commonPeriod, 1);
  }

  /** The number of keys that a line draws from at the start. Only a put draws keys that have no item yet. */
  keysOf({ request }: LoadLine): number {
    return request === 'put' ? this.keys : this.storedKeys;
  }

  cardinality(names: readonly string[]): Cardinality {
    const found = { keys: 1, sequence: 1, seconds: Infinity };
    for (const { parts, type } of names.flatMap((name) => this.templates.get(name) ?? [])) {
      for (const { field, modulus = Infinity } of parts.filter((part) => typeof part === 'object')) {
        if (field === 'key') found.keys = commonPeriod(found.keys, modulus);
        else if (field === 'n' || field === 'time' || type === 'N') found.sequence = commonPeriod(found.sequence, modulus);
        else found.seconds = Math.min(found.seconds, FIELD_SECONDS[field]);
      }
    }
    return found;
  }

  /**
   * The values of some attributes as one string. It ends with {@link LAST} at the first placeholder that is `ascending`, because new items
   * sort after all others from there on.
   */
  text(names: readonly string[], of: Identity, ascending: readonly Field[] = []): string {
    let whole = '';
    for (const [at, name] of names.entries()) {
      const { parts, type } = this.templates.get(name)!;
      if (at > 0) whole += ', ';
      for (const part of parts) {
        if (typeof part === 'object' && part.modulus === undefined) {
          const field = type === 'N' && part.field in FIELD_SECONDS ? 'time' : part.field;
          if (ascending.includes(field)) return whole + LAST;
        }
        whole += this.partText(part, type, of);
      }
    }
    return whole;
  }

  private partText(part: Part, type: string | undefined, of: Identity): string {
    if (typeof part === 'string') return part;
    const { field, modulus } = part;
    if (field === 'key' || field === 'n') return String(modulus === undefined ? of[field] : of[field] % modulus);
    // Programs have times as milliseconds since 1970 where they are numbers.
    return type === 'N' ? String(virtualEpochMs + Math.floor(of.ms)) : this.moment.text(field, of.ms);
  }

  /** All attributes but the one that fills the item up. */
  attributes(of: Identity): Item {
    const item: Item = {};
    for (const [name, { parts, type }] of this.templates) {
      let text = '';
      for (const part of parts) text += this.partText(part, type, of);
      item[name] = type === 'N' ? { N: text } : type === 'B' ? { B: new TextEncoder().encode(text) } : { S: text };
    }
    return item;
  }

  /** The primary key of an item. */
  keyOf(item: Item): Item {
    const key: Item = {};
    for (const name of [...this.key.partition, ...this.key.sort]) key[name] = item[name]!;
    return key;
  }

  item(of: Identity, bytes = this.bytes): Item {
    const item = this.attributes(of);
    let left = bytes - FILL.length;
    // A number takes two bytes at least, and no more than its digits otherwise.
    for (const name in item) left -= name.length + Math.max(item[name]!.N === undefined ? 0 : 2, textOf(item[name]).length);
    if (left > 0) item[FILL] = { S: this.padding(left) };
    return item;
  }

  /** Texts of one length are one text. */
  private padding(length: number): string {
    let text = this.paddings.get(length);
    if (text === undefined) {
      text = 'x'.repeat(length);
      this.paddings.set(length, text);
    }
    return text;
  }
}

/** The attribute that makes an item as large as it is to be. */
const FILL = 'data';

/** The text of a key's value. */
function textOf(value: AttributeValue | undefined): string {
  return value?.S ?? value?.N ?? new TextDecoder().decode(value?.B);
}
