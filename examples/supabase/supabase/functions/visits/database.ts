// The database of the function and of its maintenance script.
import pg from 'pg';
import { PostgresStorage, Snowglobe } from 'snowglobe';
import { kvTable } from 'snowglobe/kv';

const address = Deno.env.get('DATABASE_URL');
if (!address) throw new Error("Set DATABASE_URL to the transaction pooler's URL");
const url = new URL(address);
const ca = Deno.env.get('DATABASE_CA');
if (!ca && !['127.0.0.1', 'localhost'].includes(url.hostname)) throw new Error("Set DATABASE_CA to the project's certificate");
// With this parameter, pg would ignore `ssl`.
url.searchParams.delete('sslmode');

// Each isolate has its own pool, so one connection is enough.
export const pool = new pg.Pool({ connectionString: url.href, max: 1, ssl: ca ? { ca } : false });
// Otherwise a lost idle connection ends the isolate.
pool.on('error', (error: Error) => console.warn(error.message));
export const db = Snowglobe.lazy({ storage: new PostgresStorage(pool), template: [kvTable] });
