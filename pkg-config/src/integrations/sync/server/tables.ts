// The synchronized tables, and the validation of their keys.
import { expect, isRecord } from '../../../base/checks.js';
import { fitsNumberType, isPlainNumber, significand } from '../../../base/formats/numbers.js';
import { SYNC_TABLE } from '../../../base/sync-table.js';
import type { CreateTableInput, ScalarAttributeType } from '../../../base/types/api.js';
import { itemId, keyOf, partitionId } from '../keys.js';
import { byteLength, type WireItem, type WirePartition, type WireValue } from '../protocol.js';
import { mapValues, plainKey } from '../values.js';
import type { SyncPartition, SyncServerOptions } from './types.js';

const KEY_BYTES_MAX = [2048, 1024];

/** A database could replace a lone surrogate, and so write another key than the authorized one. */
export const LONE_SURROGATE = /[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/g;

export function isScalar(type: string, text: unknown): text is string {
  if (typeof text !== 'string') return false;
  if (type === 'N') return /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(text) && fitsNumberType(text);
  if (type === 'B') return text.length % 4 === 0 && !/[^A-Za-z\d+/]/.test(text.replace(/==?$/, ''));
  return type === 'S' && text.search(LONE_SURROGATE) < 0;
}

/** A database rejects some spellings of a valid number, such as `0e999`. In the log, such a key would fail every pull. */
function normalized(value: WireValue): WireValue {
  const { N } = value;
  if (typeof N !== 'string' || isPlainNumber(N)) return value;
  const { digits, exponent } = significand(N);
  return { N: digits ? `${N.startsWith('-') ? '-' : ''}${digits.replace(/^\d(?=\d)/, '$&.')}e${exponent}` : '0' };
}

export interface Partition extends WirePartition {
  readonly id: string;
  readonly table: Table;
}

/** The valid key of an item. */
export interface ItemKey {
  readonly id: string;
  readonly TableName: string;
  readonly Key: WireItem;
  readonly partition: Partition;
}

export const plainPartition = ({ TableName, Key }: WirePartition): SyncPartition => ({ TableName, Key: plainKey(Key) });

export const tableName = (nameOrArn: string): string => /:table\/([^/]+)/.exec(nameOrArn)?.[1] ?? nameOrArn;

export const distinct = <Element extends { readonly id: string }>(list: readonly Element[]): Element[] => [
  ...new Map(list.map((element) => [element.id, element])).values(),
];

export class Table {
  constructor(
    readonly name: string,
    readonly keyNames: readonly string[],
    readonly keyTypes: readonly ScalarAttributeType[],
  ) {}

  /** A CreateTable request without indexes. */
  get definition() {
    return {
      TableName: this.name,
      KeySchema: this.keyNames.map((AttributeName, at) => ({ AttributeName, KeyType: (['HASH', 'RANGE'] as const)[at]! })),
      AttributeDefinitions: this.keyNames.map((AttributeName, at) => ({ AttributeName, AttributeType: this.keyTypes[at]! })),
      BillingMode: 'PAY_PER_REQUEST',
    } satisfies CreateTableInput;
  }

  #hasKey(item: unknown, index: number): item is WireItem {
    const type = this.keyTypes[index]!;
    const value = isRecord(item) && item[this.keyNames[index]!];
    const text = isRecord(value) && Object.keys(value).length === 1 && value[type];
    return (
      text !== '' && isScalar(type, text) && (type === 'B' ? atob(text).length : byteLength(text)) <= KEY_BYTES_MAX[index]!
    );
  }

  #key(names: readonly string[], item: WireItem): WireItem {
    return this.keyTypes.includes('N') ? mapValues(keyOf(names, item), normalized) : keyOf(names, item);
  }

  partitionOf(item: unknown): Partition | undefined {
    if (!this.#hasKey(item, 0)) return undefined;
    const { name, keyNames } = this;
    return { id: partitionId(name, keyNames, item), TableName: name, Key: this.#key(keyNames.slice(0, 1), item), table: this };
  }

  keyOf(item: unknown, partition = this.partitionOf(item)): ItemKey | undefined {
    const { name, keyNames } = this;
    if (!partition || !this.#hasKey(item, keyNames.length - 1)) return undefined;
    return { id: itemId(name, keyNames, item), TableName: name, Key: this.#key(keyNames, item), partition };
  }

  /** Log entries and cursors have only this part of a key, so they cannot name another partition. Empty without a sort key. */
  sortKeyOf(item: WireItem): string {
    return this.keyNames[1] ? (item[this.keyNames[1]]![this.keyTypes[1]!] as string) : '';
  }

  keyIn(partition: Partition, sortKey: unknown): ItemKey | undefined {
    const name = this.keyNames[1];
    return this.keyOf(name ? { ...partition.Key, [name]: { [this.keyTypes[1]!]: sortKey } } : partition.Key, partition);
  }
}

export type Tables = ReadonlyMap<unknown, Table>;

/** The CreateTable request for the table that holds the server's state. */
export const syncTable = /* @__PURE__ */ (() => new Table(SYNC_TABLE, ['pk', 'sk'], ['S', 'N']).definition)();

export function tablesOf(template: SyncServerOptions['template']): Tables {
  expect(Array.isArray(template), 'template', template, 'an array of CreateTable requests');
  const tables = template.map((definition, index) => {
    const { TableName = '', KeySchema = [], AttributeDefinitions = [] }: CreateTableInput = Object(definition);
    const names = ['HASH', 'RANGE'].flatMap((type) => KeySchema.find(({ KeyType }) => KeyType === type)?.AttributeName ?? []);
    const types = names.flatMap((name) => AttributeDefinitions.find((one) => one.AttributeName === name)?.AttributeType ?? []);
    const isValid = /^[\w.-]+$/.test(TableName) && types.length > 0 && types.length === KeySchema.length;
    expect(isValid, `template[${index}]`, definition, 'a CreateTable request');
    return new Table(TableName, names, types);
  });
  // An application may pass the template of its whole database.
  return new Map(tables.filter(({ name }) => name !== SYNC_TABLE).map((table) => [table.name, table]));
}
