// The options of a document client: their types, and clear errors for options that would have no effect.

import { isRecord } from '../../base/checks.js';
import type { MarshallOptions, UnmarshallOptions } from '../../base/codec/options.js';
import { warnOnce } from '../../base/warn-once.js';

/** Options of a document client. Both the AWS SDK v3 and v2 forms are accepted. All are off by default. */
export interface DocumentClientOptions {
  /** Options for converting JavaScript values to attribute values. */
  marshallOptions?: MarshallOptions;
  /** Options for converting attribute values to JavaScript values. */
  unmarshallOptions?: UnmarshallOptions;
  /** The SDK v2 form of `marshallOptions.convertEmptyValues`. */
  convertEmptyValues?: boolean;
  /** The SDK v2 form of `unmarshallOptions.wrapNumbers`. */
  wrapNumbers?: UnmarshallOptions['wrapNumbers'];
  /** Default parameters for every request, such as `TableName`. */
  params?: Readonly<Record<string, unknown>>;
  /**
   * A class for which `client instanceof` must be true. The paginators of lib-dynamodb require `DynamoDBDocumentClient`. The
   * class is neither called nor modified.
   */
  instanceOf?: { readonly prototype: object };
}

const marshallNames: Record<keyof MarshallOptions, 0> = {
  convertEmptyValues: 0,
  removeUndefinedValues: 0,
  convertClassInstanceToMap: 0,
  convertTopLevelContainer: 0,
  allowImpreciseNumbers: 0,
};
const unmarshallNames: Record<keyof UnmarshallOptions, 0> = { wrapNumbers: 0, wrapSets: 0, convertWithoutMapWrapper: 0 };

/**
 * Checks options. Those of the version 2 client that say how to reach AWS are let pass: there is nothing to reach.
 *
 * @throws TypeError that names the option
 */
export function checkClientOptions(options: DocumentClientOptions): void {
  if (!isRecord(options)) throw new TypeError(`The document client options are ${shown(options)}; they must be an object`);
  const { marshallOptions, unmarshallOptions, convertEmptyValues, wrapNumbers, params, instanceOf, ...others } = options;
  checkGroup('marshallOptions', marshallOptions, marshallNames);
  checkGroup('unmarshallOptions', unmarshallOptions, unmarshallNames);
  checkValue('convertEmptyValues', convertEmptyValues);
  checkValue('wrapNumbers', wrapNumbers);
  for (const name of Object.keys(others)) {
    if (Object.hasOwn(marshallNames, name)) throw new TypeError(`${name} belongs in marshallOptions`);
    if (Object.hasOwn(unmarshallNames, name)) throw new TypeError(`${name} belongs in unmarshallOptions`);
    if (/marshal|^translateConfig$/i.test(name))
      warnOnce(`documentClient() ignores ${name}: use marshallOptions or unmarshallOptions`);
  }
  if (params !== undefined && !isRecord(params)) throw new TypeError(`params is ${shown(params)}; it must be an object`);
  if (instanceOf !== undefined && !isRecord((instanceOf as { prototype?: unknown } | null)?.prototype)) {
    throw new TypeError(`instanceOf is ${shown(instanceOf)}; it must be a class`);
  }
}

function checkGroup(group: string, given: unknown, names: Record<string, 0>): void {
  if (given === undefined) return;
  if (!isRecord(given)) throw new TypeError(`${group} is ${shown(given)}; it must be an object`);
  for (const [name, value] of Object.entries(given)) {
    if (!Object.hasOwn(names, name)) {
      throw new TypeError(`Unknown option '${name}' in ${group}; use one of ${Object.keys(names).join(', ')}`);
    }
    checkValue(name, value);
  }
}

function checkValue(name: string, value: unknown): void {
  if (value === undefined || typeof value === 'boolean') return;
  if (name === 'wrapNumbers' && typeof value === 'function') return;
  throw new TypeError(`${name} is ${shown(value)}; it must be true or false${name === 'wrapNumbers' ? ', or a function' : ''}`);
}

function shown(value: unknown): string {
  return typeof value === 'string' ? `'${value}'` : Array.isArray(value) ? 'an array' : String(value);
}
