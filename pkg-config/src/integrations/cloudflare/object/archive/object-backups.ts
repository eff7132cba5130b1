// DynamoDB's backup operations in an object with an archive. Any shard serves them, and the root runs their restores.

import { restoreTable, runBackups } from '../../../../api/backups.js';
import type { TableRequest } from '../../../../database/archive/restores.js';
import { ROOT } from '../../shard-map.js';
import type { ObjectService, ServiceHost } from '../service.js';
import { decodeJson, encodeJson } from '../spread/peers.js';
import type { ObjectArchive } from './object-archive.js';

export function objectBackups(host: ServiceHost, archive: ObjectArchive): ObjectService {
  const restoreInRoot = async (request: TableRequest): Promise<boolean> =>
    decodeJson(await host.callShard(ROOT, 'restoreTable', encodeJson({ ...request, definition: [...request.definition] })));
  return {
    shardOperations: {
      async restoreTable(body) {
        const sent = decodeJson<Omit<TableRequest, 'definition'> & { definition: number[] }>(body);
        const request = { ...sent, definition: Uint8Array.from(sent.definition) };
        return encodeJson(await host.loaded((session) => restoreTable(session, host.settings, request)));
      },
    },
    attach(session) {
      if (host.settings.archive === undefined) return;
      runBackups(session, host.settings, {
        archive: () => archive.archive(),
        flush: () => archive.flush(),
        restoreTable: restoreInRoot,
      });
    },
  };
}
