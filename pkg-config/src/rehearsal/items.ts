// The items of a rehearsal: what their attributes have, and how large they are.
import { virtualEpochMs } from 'snowglobe';
import { expect } from '../base/checks.js';
import type { AttributeValue, CreateTableInput } from '../types/api.js';
import type { ItemsPlan } from './plan.js';

export type Item = Record<string, AttributeValue>;

/** What makes an item what it is: the number of its key, its own number, and when it is written. */
export interface Identity {
  key: number;
  n: number;
  /** In milliseconds since the rehearsal began. */
  ms: number;
}

const FIELDS = ['key', 'n', 'day', 'hour', 'minute', 'time'] as const;
type Field = (typeof FIELDS)[number];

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
    return `${this.iso.slice(0, 20)}${String(Math.floor(ms % 1_000)).padStart(3, '0')}Z`;
  }
}

type Writer = (of: Identity) => AttributeValue;

/** The attributes that a table or one of its indexes has as its key. */
export interface KeyNames {
  readonly partition: string;
  readonly sort: string | undefined;
}

export function keyNames(schema: CreateTableInput['KeySchema']): KeyNames {
  const name = (type: string): string | undefined => schema?.find(({ KeyType }) => KeyType === type)?.AttributeName;
  return { partition: name('HASH') ?? '', sort: name('RANGE') };
}

const DEFAULT_BYTES = 400;
const DEFAULT_KEYS = 1_000;

/** Makes the items of a table. */
export class ItemMaker {
  readonly key: KeyNames;
  readonly keys: number;
  readonly bytes: number;
  readonly stored: number;
  /** Whether each item that is put is a new one: its key has its own number or its time. */
  readonly isGrowing: boolean;
  private readonly writers: readonly (readonly [string, Writer])[];
  private readonly moment = new Moment();
  private readonly paddings = new Map<number, string>();

  constructor(table: CreateTableInput, plan: ItemsPlan = {}) {
    this.key = keyNames(table.KeySchema);
    this.keys = plan.keys ?? DEFAULT_KEYS;
    this.bytes = plan.bytes ?? DEFAULT_BYTES;
    this.stored = plan.stored ?? this.keys;
    // Sort keys differ from item to item unless the plan says what they are.
    const usual = (name: string): string => (name === this.key.sort ? '{time}' : '{key}');
    const types = new Map(
      table.AttributeDefinitions?.map(({ AttributeName, AttributeType }) => [AttributeName, AttributeType]),
    );
    const texts = Object.fromEntries([...types.keys()].map((name) => [name!, usual(name!)]));
    const parts = Object.entries({ ...texts, ...plan.attributes }).map(([name, text]) => [name, partsOf(name, text)] as const);
    this.writers = parts.map(([name, own]) => [name, this.writer(own, types.get(name))]);
    const isNew = (part: Part): boolean =>
      typeof part === 'object' && (part.field === 'time' || (part.field === 'n' && part.modulus === undefined));
    const { partition, sort } = this.key;
    this.isGrowing = parts.some(([name, own]) => (name === partition || name === sort) && own.some(isNew));
  }

  private writer(parts: readonly Part[], type: string | undefined): Writer {
    const isNumber = type === 'N';
    const write = (part: Part, of: Identity): string => {
      if (typeof part === 'string') return part;
      const { field, modulus } = part;
      if (field === 'key' || field === 'n') return String(modulus === undefined ? of[field] : of[field] % modulus);
      // Programs have times as milliseconds since 1970 where they are numbers.
      if (isNumber) return String(virtualEpochMs + Math.floor(of.ms));
      return this.moment.text(field, of.ms);
    };
    const text = (of: Identity): string => {
      let whole = '';
      for (const part of parts) whole += write(part, of);
      return whole;
    };
    if (isNumber) return (of) => ({ N: text(of) });
    return type === 'B' ? (of) => ({ B: new TextEncoder().encode(text(of)) }) : (of) => ({ S: text(of) });
  }

  /** All attributes but the one that fills the item up. */
  attributes(of: Identity): Item {
    const item: Item = {};
    for (const [name, write] of this.writers) item[name] = write(of);
    return item;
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
export function textOf(value: AttributeValue | undefined): string {
  return value?.S ?? value?.N ?? new TextDecoder().decode(value?.B);
}
