// Helpers for the tests of `static spread` on simulated objects, and for its frozen fixture.

import assert from 'node:assert/strict';
import { ALL, attribute, key } from '../../support/definitions.mjs';
import { load } from '../support/compiled.mjs';
import { SimulatedNamespace } from './simulated-namespace.mjs';

export const TableName = 'Orders';
export const SPLIT_BYTES = 4_000;
export const PLAIN = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'N')],
  KeySchema: [key('id')],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
  TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' },
};
export const INDEXED = {
  ...PLAIN,
  AttributeDefinitions: [attribute('id', 'N'), attribute('group', 'N')],
  GlobalSecondaryIndexes: [{ IndexName: 'ByGroup', KeySchema: [key('group')], Projection: ALL }],
};

const { parseResponse, requestFrame } = await load('integrations/cloudflare/protocol.js');

export const range = (from, to) => Array.from({ length: to - from }, (_, n) => from + n);
export const itemOf = (id, more) => ({ id, group: id % 7, text: 'x'.repeat(200), ...more });

export class Shop extends SimulatedNamespace {
  constructor(members) {
    super({ template: PLAIN, splitBytes: SPLIT_BYTES, ...members });
  }

  async put(ids, more) {
    for (const id of ids) await this.wait(this.doc.put({ TableName, Item: itemOf(id, more) }));
  }

  /** In the order of their ids. */
  async items(input) {
    const { Items, LastEvaluatedKey } = await this.wait(this.doc.scan({ TableName, ...input }));
    assert.equal(LastEvaluatedKey, undefined);
    return Items.sort((a, b) => a.id - b.id);
  }

  async shards() {
    const response = await this.inside(this.root, (host) => host.execute(requestFrame('#shards', new Uint8Array(0))));
    const body = parseResponse(response, '#shards');
    assert.ok(body instanceof Uint8Array, body.message);
    return JSON.parse(new TextDecoder().decode(body));
  }

  /** Lets alarms finish all work, without a request. Then no object may have a timer or a near alarm. */
  async untilAsleep() {
    const isAsleep = (object) => object.instance === undefined && !object.hasNearAlarm;
    for (let minutes = 0; minutes < 120 && !this.objects.every(isAsleep); minutes += 1) await this.root.advance(60_000);
    assert.deepEqual(
      this.objects.filter((object) => !isAsleep(object)).map(({ id }) => `${id}`),
      [],
    );
  }

  /** Returns the shards, after checking that they have no work left, and that no other object stores anything. */
  async settledShards() {
    await this.untilAsleep();
    const shards = await this.shards();
    assert.deepEqual(
      shards.filter(({ isIdle }) => !isIdle),
      [],
    );
    assert.equal(this.stored.length, shards.length);
    return shards;
  }
}
