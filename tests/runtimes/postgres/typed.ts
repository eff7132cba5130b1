import pg from 'pg';
import postgres from 'postgres';
import { PostgresStorage, type StorageAdapter } from 'snowglobe';

export const storages: StorageAdapter[] = [
  new PostgresStorage(new pg.Pool()),
  new PostgresStorage(new pg.Client(), { schema: process.env.SCHEMA }),
  new PostgresStorage(await new pg.Pool().connect()),
  new PostgresStorage(postgres({ prepare: false })),
  new PostgresStorage(postgres({ types: { bigint: postgres.BigInt } })),
  new PostgresStorage({ query: (text, values) => new pg.Pool().query(text, values) }),
  // @ts-expect-error A URL is not a client.
  new PostgresStorage('postgres://127.0.0.1/shop'),
];
