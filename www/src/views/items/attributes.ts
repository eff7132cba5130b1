// What is known of a table's attributes. DynamoDB defines keys only; all else is learnt from the items that were read.
import type { AttributeValue, Item } from '../../backend/backend.js';
import { isKvTable, KV_ATTRIBUTES, KV_INTERNAL, kvLabel } from '../../data/kv.js';
import { cellText } from '../../data/plain-json.js';
import { keyNamesOf, type TableDescription } from '../../data/table.js';

const SAMPLES = 60;
const VALUES = 200;
const LONGEST_VALUE = 60;

/** An attribute, as the items have it that were read. */
export class Attribute {
  readonly name: string;
  /** How many values of each type were seen. */
  readonly types = new Map<string, number>();
  /** Letters in the longest of the first values. */
  length = 0;
  /** Digits behind the point in the longest fraction, -1 where there is none. */
  places = -1;
  /** Short values, for the line to offer. */
  readonly values = new Map<string, AttributeValue>();
  #seen = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** The type that most values have. */
  get type(): string | undefined {
    return [...this.types].sort(([, a], [, b]) => b - a)[0]?.[0];
  }

  learn(value: AttributeValue): void {
    const [type = '', content] = Object.entries(value)[0] ?? [];
    this.types.set(type, (this.types.get(type) ?? 0) + 1);
    this.#seen += 1;
    if (type === 'N') this.places = Math.max(this.places, Math.min(8, placesOf(String(content))));
    if (this.#seen <= SAMPLES) this.length = Math.max(this.length, Math.min(200, cellText(value).length));
    if (this.values.size < VALUES && (type === 'S' || type === 'N') && String(content).length <= LONGEST_VALUE) {
      this.values.set(String(content), value);
    }
  }
}

/** Digits behind the point of a number; -1 if it has no point. */
export function placesOf(number: string): number {
  const point = number.indexOf('.');
  return point === -1 ? -1 : number.length - point - 1;
}

/** The attributes of a table, keys first. */
export class Attributes {
  readonly #all = new Map<string, Attribute>();
  /** The names that queries of a key-value store have for its attributes. */
  readonly #labels = new Map<string, Attribute>();

  constructor(table: TableDescription) {
    if (isKvTable(table)) for (const label of KV_ATTRIBUTES.keys()) this.#labels.set(label, new Attribute(label));
    const keys = keyNamesOf(table);
    for (const name of [...keys, ...table.AttributeDefinitions.map(({ AttributeName }) => AttributeName)]) this.of(name);
  }

  /** Learns from items. Answers the names that these items have. */
  learn(items: readonly Item[]): ReadonlySet<string> {
    const names = new Set<string>();
    for (const item of items) {
      for (const [name, value] of Object.entries(item)) {
        names.add(name);
        this.of(name).learn(value);
      }
      for (const [label, attribute] of this.#labels) {
        const value = item[KV_ATTRIBUTES.get(label) as string];
        if (value !== undefined && label !== 'expiry') attribute.learn(value);
      }
    }
    return names;
  }

  get names(): ReadonlySet<string> {
    return new Set(this.#all.keys());
  }

  get all(): readonly Attribute[] {
    return [...this.#all.values()];
  }

  /** The names to suggest in a query. */
  get inQueries(): readonly Attribute[] {
    if (this.#labels.size === 0) return this.all;
    const others = this.all.filter(({ name }) => !this.#labels.has(kvLabel(name)) && !KV_INTERNAL.includes(name));
    return [...this.#labels.values(), ...others];
  }

  /** Resolves a name in a query to its attribute. */
  get(name: string): Attribute | undefined {
    return this.#labels.get(name) ?? this.#all.get(name);
  }

  /** An attribute, which may be new. */
  of(name: string): Attribute {
    const known = this.#all.get(name);
    if (known !== undefined) return known;
    const attribute = new Attribute(name);
    this.#all.set(name, attribute);
    return attribute;
  }
}
