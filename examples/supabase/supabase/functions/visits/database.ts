// The database of the function and of its maintenance script.
import postgres from 'postgres';
import { PostgresStorage, Snowglobe } from 'snowglobe';
import { kvTable } from 'snowglobe/kv';

const url = Deno.env.get('DATABASE_URL');
if (!url) throw new Error("Set DATABASE_URL to the transaction pooler's URL");

// Each isolate has its own pool, so one connection is enough.
export const sql = postgres(url, { prepare: false, max: 1 });
export const db = Snowglobe.lazy({ storage: new PostgresStorage(sql), template: [kvTable] });
