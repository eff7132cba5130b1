// The sample database of the page "Try the console".

import { Snowglobe } from 'snowglobe';
import { moviesTable } from '../../scripts/sample/movies.mjs';

export { openConsole } from 'snowglobe/console';

declare const MOVIES_JSON: string;

export async function openSample(): Promise<Snowglobe> {
  const db = await Snowglobe.open({ storage: 'memory', template: moviesTable });
  const doc = db.documentClient();
  for (const Item of JSON.parse(MOVIES_JSON)) await doc.put({ TableName: moviesTable.TableName, Item });
  return db;
}
