// A reader of one release leaves the database to a writer of either.

import { describe } from 'node:test';
import { readerOwnershipTests } from '../support/reader-ownership.mjs';
import { ORDERS, open } from './releases.mjs';

const opener = (release) => (t, options) => open(t, release, options);

for (const [writer, reader] of [...ORDERS, ['old', 'old']]) {
  describe(`${reader} reads what ${writer} has written`, () => readerOwnershipTests(opener(writer), opener(reader)));
}
