// Executes the calls of the model of `snowglobe/kv` on the deployment that the path names.

import { R2Storage, Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { perform, realNow } from '../../js/kv/perform.mjs';

let db;

export default {
  async fetch(request, env) {
    const source = new URL(request.url).pathname.slice(1);
    const call = await request.json();
    if (source === 'R2') db ??= await Snowglobe.open({ storage: new R2Storage(env.R2), template: kvTable, clock: realNow });
    const kv = openKv(source === 'R2' ? db : env[source]);
    if (call.method !== 'watch') return Response.json(await perform(kv, call));
    return Response.json(String(await new Promise((resolve) => kv.watch('a', resolve, resolve))));
  },
};
