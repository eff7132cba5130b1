// An application that changes 1 % of a table every day, takes a backup, and keeps the last 30. It never calls compact().

import { incompressibleString } from './incompressible.mjs';
import { ID_TABLE } from './storage.mjs';

const { TableName } = ID_TABLE;
const DAY = 86_400_000;
const KEPT_BACKUPS = 30;

export class DailyBackups {
  day = 0;
  /** Each version of each item, with the first and the last day whose backup has it. */
  #versions = [];
  #current = new Map();
  #arns = [];
  #random = 1;

  /** `options` are those of `open()`. */
  constructor(options, items, itemBytes) {
    Object.assign(this, { options, items, itemBytes });
  }

  #textOf({ id, from }) {
    return incompressibleString(this.itemBytes, `${id} ${from}`);
  }

  #write(doc, id, deletes) {
    if (this.#current.has(id)) this.#current.get(id).to = this.day - 1;
    this.#current.delete(id);
    if (deletes) return doc.delete({ TableName, Key: { id } });
    const version = { id, from: this.day, to: Number.POSITIVE_INFINITY };
    this.#versions.push(version);
    this.#current.set(id, version);
    return doc.put({ TableName, Item: { id, text: this.#textOf(version) } });
  }

  async visit(Snowglobe, use) {
    const now = Date.UTC(2030, 0) + this.day * DAY;
    const db = await Snowglobe.open({ ...this.options, template: ID_TABLE, clock: () => now });
    try {
      return await use(db, db.documentClient());
    } finally {
      await db.close();
    }
  }

  /** The first day loads the table. On the others, a tenth of the changes are deletions. */
  async liveADay(Snowglobe) {
    this.day += 1;
    const ids = new Set();
    while (ids.size < (this.day === 1 ? this.items : this.items / 100)) {
      this.#random = (this.#random * 48_271) % 0x7fff_ffff;
      ids.add(this.day === 1 ? ids.size : this.#random % this.items);
    }
    await this.visit(Snowglobe, async (db, doc) => {
      for (let [all, at] = [[...ids], 0]; at < all.length; at += 200) {
        await Promise.all(all.slice(at, at + 200).map((id, n) => this.#write(doc, id, this.day > 1 && n % 10 === 9)));
      }
      this.#arns.push((await db.createBackup({ TableName, BackupName: `day-${this.day}` })).BackupDetails.BackupArn);
      if (this.#arns.length > KEPT_BACKUPS) await db.deleteBackup({ BackupArn: this.#arns.shift() });
    });
  }

  /** The size of the versions that the table or a backup has. */
  get distinctBytes() {
    return this.#versions.filter(({ to }) => to > this.day - this.#arns.length).length * this.itemBytes;
  }

  /** A part of each version that no backup has, and that was replaced more than 30 days ago. */
  get erasedTexts() {
    const erased = this.#versions.filter(({ to }) => to < this.day - KEPT_BACKUPS);
    return erased.map((version) => this.#textOf(version).slice(100, 132));
  }

  /** Restores a backup, 0 being the newest, and returns the IDs of the items that differ from those of its day. */
  wrongItems(Snowglobe, age) {
    const day = this.day - age;
    const expected = new Map(this.#versions.filter(({ from, to }) => from <= day && day <= to).map((own) => [own.id, own]));
    return this.visit(Snowglobe, async (db, doc) => {
      await db.restoreTableFromBackup({ BackupArn: this.#arns.at(-1 - age), TargetTableName: 'Restored' });
      const wrong = [];
      let ExclusiveStartKey;
      do {
        const page = await doc.scan({ TableName: 'Restored', ExclusiveStartKey });
        for (const { id, text } of page.Items) {
          if (!expected.has(id) || text !== this.#textOf(expected.get(id))) wrong.push(id);
          expected.delete(id);
        }
        ExclusiveStartKey = page.LastEvaluatedKey;
      } while (ExclusiveStartKey);
      await db.deleteTable({ TableName: 'Restored' });
      return [...wrong, ...expected.keys()];
    });
  }
}
