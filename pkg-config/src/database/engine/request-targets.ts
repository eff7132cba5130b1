// Finds the tables and keys of an encoded request. It decodes no attribute value, so a hint cannot contain one.
import { childrenOf, textAt } from '../../base/codec/flat-reader.js';
import { Tag } from '../../base/codec/layout.js';
import { sourceOf, tokensOf } from '../../base/statement-tokens.js';

export interface Target {
  readonly table: string;
  readonly isIndex?: boolean;
  /** The tag of each attribute of a key or an item. */
  readonly tags?: ReadonlyMap<string, number | undefined> | undefined;
  readonly isItem?: boolean;
}

/** In the order of the request. */
export function* targetsOf(bytes: Uint8Array): Generator<Target> {
  const children = (at: number | undefined) => (at === undefined ? [] : childrenOf(bytes, at));
  const text = (at: number | undefined) => (at !== undefined && bytes[at] === Tag.S ? textAt(bytes, at + 1) : undefined);
  const tagsAt = (at: number) => new Map(children(at).map(([name, value]) => [name, bytes[value]]));

  function* ofAction(at: number, batchTable?: string): Generator<Target> {
    const fields = new Map(children(at));
    const [source, index] = sourceOf(tokensOf(text(fields.get('Statement'))));
    const table = batchTable ?? source ?? text(fields.get('TableName'));
    if (table === undefined) return;
    for (const [, key] of children(fields.get('Keys'))) yield { table, tags: tagsAt(key) };
    const key = fields.get('Key') ?? fields.get('Item');
    const isIndex = index !== undefined || fields.has('IndexName');
    yield { table, isIndex, tags: key === undefined ? key : tagsAt(key), isItem: !fields.has('Key') };
  }

  /** Each element wraps its action, as in `{ Put: action }`. */
  function* ofList(at: number | undefined, table?: string): Generator<Target> {
    for (const [, element] of children(at)) for (const [, action] of children(element)) yield* ofAction(action, table);
  }

  const request = new Map(children(0));
  for (const [table, at] of children(request.get('RequestItems'))) yield* (bytes[at] === Tag.L ? ofList : ofAction)(at, table);
  for (const [, at] of children(request.get('TransactStatements'))) yield* ofAction(at);
  yield* ofList(request.get('TransactItems'));
  yield* ofAction(0);
}
