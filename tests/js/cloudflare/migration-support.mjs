// A simulated object whose releases differ in `version` and `upgrade`.

import { scanAll } from '../../support/ledger.mjs';
import { range, Shop, TableName } from './spread-support.mjs';

export const KEY = 'snowglobe/upgrade';
export const IDS = range(0, 5);
export const unavailable = (message) => ({ name: 'ServiceUnavailable', message });

export const mark = (db, id, value = 'new') =>
  db.documentClient().update({
    TableName,
    Key: { id },
    UpdateExpression: 'SET form = :form',
    ExpressionAttributeValues: { ':form': value },
  });

export async function markAll(db, _, value) {
  await Promise.all((await scanAll(db.documentClient(), TableName)).map(({ id }) => mark(db, id, value)));
}

/** An object with items, just after a deployment. `calls` gets the `fromVersion` of each attempt. */
export async function deployed(upgrade, { version = 1, options, hasSqlite = true, ...members } = {}) {
  const shop = new Shop({ splitBytes: undefined, options: { ...options }, ...members });
  shop.root.hasSqlite = hasSqlite;
  await shop.put(IDS);
  await shop.untilAsleep();
  shop.calls = [];
  shop.release = (number, run, more) => {
    const counted = run && ((db, from) => shop.calls.push(from) && run(db, from));
    return shop.deploy({ options: { ...options, version: number, upgrade: counted, ...more } });
  };
  await shop.release(version, upgrade);
  return shop;
}

export const formsOf = async (shop) => (await shop.items()).map(({ form }) => form);
export const codesOf = async (shop) => (await shop.wait(shop.db.status())).problems.map(({ code }) => code);
export const versionOf = (shop) => shop.inside(shop.root, ({ instance }) => instance.db.version());
export const get = (shop) => shop.wait(shop.doc.get({ TableName, Key: { id: 0 } }));
export const all = (form) => IDS.map(() => form);
export const fail = () => Promise.reject(new RangeError('a defect'));
