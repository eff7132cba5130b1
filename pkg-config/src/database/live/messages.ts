// The messages of a live query's WebSocket, from the object to the client. Each is JSON text, with items in DynamoDB JSON.

/** An attribute value in DynamoDB JSON, with binary values in base64. */
export type JsonValue = {
  readonly S?: string;
  readonly N?: string;
  readonly B?: string;
  readonly BOOL?: boolean;
  readonly NULL?: boolean;
  readonly SS?: readonly string[];
  readonly NS?: readonly string[];
  readonly BS?: readonly string[];
  readonly L?: readonly JsonValue[];
  readonly M?: JsonItem;
};

export type JsonItem = Readonly<Record<string, JsonValue>>;

/** The shape of a result: that of GetItem, of Query and Scan, or of those with `Select: 'COUNT'`. */
export type ResultShape = 'item' | 'items' | 'count';

/** Pages stay open across deployments, so later versions may only add fields. Clients ignore messages without `snowglobe`. */
export type LiveMessage = { readonly snowglobe: 1 } & (
  | {
      readonly kind: 'result';
      readonly shape: ResultShape;
      readonly count: number;
      readonly items: readonly JsonItem[];
      /** The host responds to this text without waking the object. */
      readonly ping: string;
    }
  | {
      readonly kind: 'changes';
      readonly count: number;
      /** In order, as the arguments of `splice`. */
      readonly changes: readonly (readonly [at: number, removed: number, items: readonly JsonItem[]])[];
    }
  /** The socket closes next. The client reconnects if `status` is 500 or more. */
  | { readonly kind: 'error'; readonly name: string; readonly message: string; readonly status: number }
);

/** Like `splice` on a copy, for item counts that may exceed the argument limit of a call. */
export const spliced = <Item>(list: readonly Item[], at: number, removed: number, items: readonly Item[]): Item[] =>
  list.slice(0, at).concat(items, list.slice(at + removed));
