// `connect().status()`.
import type { DatabaseStatus } from '../../../api/status/types.js';
import { parseResponse, requestFrame } from '../protocol.js';
import { ROOT, shardName } from '../shard-map.js';
import { gatherStatus, STATUS } from '../status-gather.js';
import { type Router, UNMAPPED_ROOT } from './router.js';

/** An object ignores a hint that it cannot parse. Otherwise each of them would send the whole map. */
const NO_ROUTING = '-';

export function connectionStatus(router: Router): Promise<DatabaseStatus> {
  return gatherStatus({
    rootName: router.nameOf(UNMAPPED_ROOT),
    cached: () => router.map,
    async ask(shard, database) {
      // Unlike a hint, the addressee of a call between shards may be a child that is not active yet.
      const operation = database === undefined ? STATUS : `${STATUS} ${database} ${shard}`;
      const send = router.sender(
        database === undefined ? UNMAPPED_ROOT : { shard: ROOT, name: shardName(database, shard), hint: NO_ROUTING },
      );
      const body = parseResponse(router.learn(await send(requestFrame(operation, new Uint8Array(0)))), operation);
      if (body instanceof Uint8Array) return JSON.parse(new TextDecoder().decode(body));
      throw new Error(body.message ?? body.name);
    },
  });
}
