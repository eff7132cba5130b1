// The inputs of a run's requests, from which a report takes item keys.
import type { Snowglobe } from 'snowglobe';
import { isRecord } from '../../base/checks.js';
import { worldOf } from '../../database/engine/test-hook.js';

/** The input of a request: an HTTP body, or the object that was passed to a method. */
export type RawInput = unknown;

type Fields = Record<string, unknown>;

/** Empty if the input is malformed. */
export function parseInput(raw: RawInput): Fields {
  try {
    const input: unknown = ArrayBuffer.isView(raw) ? JSON.parse(new TextDecoder().decode(raw)) : raw;
    return isRecord(input) ? (input as Fields) : {};
  } catch {
    return {};
  }
}

/** The key of each single-item request, by request number, as `{ id: "a" }`. `db` provides the key schemas. */
export async function keysOf(inputs: readonly RawInput[], db: Snowglobe): Promise<ReadonlyMap<number, string>> {
  const schemas = new Map<string, readonly string[]>();
  const keys = new Map<number, string>();
  for (const [at, raw] of inputs.entries()) {
    const { TableName, Key, Item = Key } = parseInput(raw);
    if (typeof TableName !== 'string' || !isRecord(Item)) continue;
    const names = schemas.get(TableName) ?? (await keyNames(db, TableName));
    schemas.set(TableName, names);
    const fields = names.map((name) => `${name}: ${shown((Item as Fields)[name])}`);
    if (fields.length > 0) keys.set(at + 1, `{ ${fields.join(', ')} }`);
  }
  return keys;
}

/** It asks a fork, because the run's own database accepts no more requests. Empty if the table or the database is gone. */
async function keyNames(db: Snowglobe, TableName: string): Promise<readonly string[]> {
  let fork: Snowglobe | undefined;
  try {
    fork = db[worldOf]((engine) => engine);
    const { Table } = await fork.describeTable({ TableName });
    return Table?.KeySchema?.map(({ AttributeName }) => String(AttributeName)) ?? [];
  } catch {
    return [];
  } finally {
    await fork?.close();
  }
}

/** A key attribute, given as a plain value or in DynamoDB JSON. */
function shown(value: unknown): string {
  if (ArrayBuffer.isView(value)) return `<${new Uint8Array(value.buffer, value.byteOffset, value.byteLength).join(' ')}>`;
  if (typeof value === 'string') return JSON.stringify(value);
  const { S, N, B } = (value ?? {}) as Fields;
  return (S ?? B) === undefined ? String(N ?? value) : shown(S ?? B);
}
