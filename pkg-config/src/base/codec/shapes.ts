// Which members of a request hold attribute values. All others are plain structure: texts, numbers, booleans, lists and maps.
// They are sent as they are, and the engine checks them.

/** What a member holds. */
export type Content = 'attributes' | 'value' | 'values' | Shape;

/** A structure, list or map whose members need telling apart; `each` speaks for all members of a list or map. */
export interface Shape {
  readonly members: ReadonlyMap<string, Content>;
  readonly each: Content | undefined;
  /** True if a member may be a single attribute value: any other text is the request's own. */
  readonly holdsValues: boolean;
}

/** A structure with these members. */
export const shape = (members: Record<string, Content>): Shape => ({
  members: new Map(Object.entries(members)),
  each: undefined,
  holdsValues: Object.values(members).includes('value'),
});

const noMembers: Shape['members'] = new Map();

/** A list or map that holds the same everywhere. */
export const each = (content: Content): Shape => ({
  members: noMembers,
  each: content,
  holdsValues: content === 'value',
});

/** A request without attribute values. */
export const plainShape: Shape = shape({});
