// The process of one database. It executes the commands of subject.mjs, and an error ends it.

import { writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { latenciesOf } from '../clients.mjs';
import { requestsOn } from '../order-requests.mjs';
import { openStore } from './stores.mjs';

const plan = JSON.parse(process.argv[2]);
const store = await openStore(plan);
const { requests, written } = requestsOn(store, plan.count);
const inspector = new Session();

const COMMANDS = {
  async turn({ request, inFlight, length }) {
    const [run, put] = [requests[request], inFlight === 1 ? store.put : store.putConcurrently];
    const [cpuBefore, start] = [process.cpuUsage(), performance.now()];
    const latencies = await latenciesOf(length, inFlight, () => run(put));
    const [ms, { user, system }] = [performance.now() - start, process.cpuUsage(cpuBefore)];
    return { ms, cpuMs: (user + system) / 1000, latencies, itemsWritten: written() };
  },

  async startProfile() {
    inspector.connect();
    await inspector.post('Profiler.enable');
    await inspector.post('Profiler.start');
  },

  async saveProfile(path) {
    writeFileSync(path, JSON.stringify((await inspector.post('Profiler.stop')).profile));
    inspector.disconnect();
  },
};

process.on('message', async ([command, argument]) => process.send({ result: await COMMANDS[command](argument) }));
process.on('disconnect', () => process.exit());
process.send({});
