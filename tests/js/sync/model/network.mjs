// The transport of one replica. It loses, repeats, delays and corrupts messages, and checks what the server discloses.

import { byName, nameOf, partitionOf, permits } from './application.mjs';

const edited = (edit) => (text) => {
  const response = JSON.parse(text);
  return JSON.stringify({ id: response.id, ...edit(response) });
};
const withLastPage = (pull, page) => pull && { pull: { ...pull, pages: pull.pages.with(-1, page) } };

/** Each is recognizably invalid, or is no verdict on a write. */
const CORRUPTIONS = [
  (text) => text.slice(0, text.length >> 1),
  () => '<html>Sign in to this network</html>',
  () => 'null',
  () => undefined,
  edited(() => ({ error: { name: 'ValidationException', message: 'from a gateway' } })),
  edited(({ push, pull }) => (push ? { push: { through: push.through } } : { pull: { pages: pull?.pages } })),
  edited(({ push, pull }) =>
    push ? { push: { through: 1_000, rejected: [] } } : { pull: { ...pull, pages: [...(pull?.pages ?? []), null] } },
  ),
  edited(({ push, pull }) =>
    push
      ? { push: { ...push, rejected: [{ seq: push.through, name: 'ThrottlingException', message: 'no verdict' }] } }
      : pull?.pages.length && withLastPage(pull, { cursor: 'x', isReset: true, items: [{ n: { N: '1' } }] }),
  ),
  edited(({ pull }) => ({
    pull: { ...pull, receipts: [{ through: 1, rejected: [{ seq: 1, name: 'ThrottlingException', message: 'no verdict' }] }] },
  })),
];

function describe({ push, pull, error }) {
  if (error) return `${error.name}: ${error.message}`;
  if (push) return `through ${push.through} ${push.rejected.map(({ seq, name }) => `${seq}:${name}`)}`;
  const pages = pull.pages.map((page) => {
    if (page?.error) return page.error.name;
    if (!page?.cursor) return page ? 'denied' : 'same';
    const changes = [
      ...(page.items ?? []).map((item) => `${nameOf(item)}=${item.label.S}`),
      ...(page.deleted ?? []).map(nameOf),
    ];
    return `${page.isReset ? 'reset' : ''}[${changes}]`;
  });
  return `${pull.state} ${pages.join(' ')} ${pull.receipts.map((receipt) => describe({ push: receipt })).join('; ')} ${JSON.stringify(pull.untied ?? pull.ties)} ${pull.unfinished ? `unfinished ${pull.unfinished}` : ''}`;
}

export class Network {
  /** The user that the server authenticates. */
  login;
  onPull;
  #world;
  #replica;
  /** The last response of each kind, as a cache would keep it. */
  #cached = {};

  constructor(world, replica) {
    this.#world = world;
    this.#replica = replica;
    this.login = replica.user;
  }

  async send(text) {
    const world = this.#world;
    const request = this.#read(text);
    const deliver = (ms, body = text) => world.spawn(() => world.pause(ms).then(() => this.#deliver(request, body)));
    const { networkMs } = world.config;
    if (request.pull?.length) this.onPull?.();
    const unfinished = request.pull?.find(({ cursor, limit }) => cursor && limit);
    if (unfinished) await world.onLoadStep(this.#replica, nameOf(unfinished.Key));
    const isRefused = request.pull?.some(({ Key }) => world.partitionFaults.hits('proxy', nameOf(Key)));
    if (isRefused || world.obstacles.refuses(request, request.writes)) {
      await world.pause(networkMs);
      // As the HTTP transport reports it.
      throw Object.assign(new Error('a proxy refuses the request'), { name: 'ServiceUnavailable' });
    }
    if (world.fault('repeatedRequests', 0.15)) deliver(world.random.pick([networkMs, 300, 2_000]));
    if (world.fault('lostRequests', 0.06)) throw new Error('the request is lost');
    if (world.fault('delayedRequests', 0.06)) {
      deliver(1_000);
      throw new Error('the request is delayed');
    }
    const response = await deliver(networkMs, world.fault('malformedRequests', 0.03) ? text.slice(0, -9) : text);
    world.interfere(this.#replica);
    await world.pause(world.chance(0.1) ? 200 : networkMs);
    if (world.fault('silence', 0.02)) await new Promise(() => {});
    if (response === undefined || world.fault('lostResponses', 0.12)) throw new Error('the response is lost');
    const { pull } = JSON.parse(response);
    if (pull?.state === 'complete' || pull?.pages.some((page) => page?.cursor === null)) this.#replica.noteRebase();
    const cached = this.#cached[request.kind];
    this.#cached[request.kind] = response;
    if (cached && world.fault('staleResponses', 0.08)) return cached;
    if (!world.fault('malformedResponses', 0.12)) return response;
    const corrupted = world.random.pick(CORRUPTIONS)(response);
    world.detail(`${request.name} becomes ${corrupted?.slice(0, 200)}`);
    return corrupted;
  }

  #read(text) {
    const world = this.#world;
    const { push, pull, version, isPartial } = JSON.parse(text);
    const { oracle } = this.#replica;
    const writes = push?.writes.flatMap(({ actions: [first] }) => (first ? world.writes.identify(first) : [])) ?? [];
    const name = `m${++world.messages}`;
    const kind = push ? 'push' : 'pull';
    const parts =
      push?.writes.map(({ seq, actions: [first] }) => `${seq}:${first ? world.writes.identify(first) : 'withdrawn'}`) ??
      pull.map(({ Key }) => nameOf(Key));
    world.detail(`${this.#replica.name} sends ${name}: ${kind} ${parts.join(' ')}`);
    for (const { seq } of push?.writes.filter(({ actions }) => actions.length === 0) ?? [])
      oracle.writeOf(`${push.writer}:${seq}`).sentAt ??= world.history.now;
    for (const write of writes) {
      write.sentAt ??= world.history.now;
      oracle.noteSent(write);
      if (world.history.current.applied.has(write)) world.count('applied writes sent again');
      if (write.version < version) world.count('writes sent after an upgrade');
    }
    const { subscriptions } = oracle;
    const isReload = ({ Key, cursor }) => !cursor && subscriptions[nameOf(Key)].isPulled;
    if (world.has.quotas && pull?.some(isReload)) world.count('reloads for lack of space');
    return { name, kind, writes, push, pull, version, isPartial, login: this.login, restores: world.backend.restores };
  }

  #deliver(request, text) {
    const world = this.#world;
    // A restore takes longer than any request lives.
    if (request.restores !== world.backend.restores) return undefined;
    return world.backend.use(async ({ name, server, requests, minVersion }) => {
      const received = { ...request, receivedAt: world.history.now };
      const isAdmitted = request.login === this.#replica.user && request.version >= minVersion;
      if (isAdmitted) requests.add(received);
      world.detail(`${name} receives ${request.name}`);
      const body = await server.handle(text, request.login && { id: request.login });
      requests.delete(received);
      const response = JSON.parse(body);
      world.detail(`${name} responds to ${request.name}: ${describe(response)}`);
      world.guarantee(
        5,
        isAdmitted || response.error,
        `${request.name} is served to ${request.login} in version ${request.version}`,
      );
      if (response.pull) this.#checkPull(received, response.pull);
      return body;
    });
  }

  #checkPull({ name, pull, isPartial, login, receivedAt }, { pages, state, untied = [] }) {
    const world = this.#world;
    for (const { length } of untied) world.count(`compared loads ${length > 0 ? 'with' : 'without'} a proof`);
    world.count(`pulls that end with ${state}`);
    for (const [at, page] of pages.entries()) {
      if (page?.error) world.count('failed pages');
      const partition = nameOf(pull[at].Key);
      const loads = this.#replica.oracle.loads.get(partition);
      if (loads && page?.cursor === null) loads.wasDenied = true;
      if (!page?.cursor) continue;
      if (page.isReset) loads?.noteStart(receivedAt, Boolean(pull[at].cursor));
      if (page.isReset && pull[at].cursor && pull[at].limit) world.count('loads that start over');
      const keys = Object.keys(byName([...(page.items ?? []), ...(page.deleted ?? [])]));
      const mayRead = world.history.heldSince(receivedAt, (one) => permits(one, login, partition));
      world.guarantee(
        5,
        mayRead && keys.every((key) => partitionOf(key) === partition),
        `${name} discloses ${partition} [${keys}] to ${login}`,
      );
      if (pull[at].cursor && (page.isReset || isPartial)) this.#replica.oracle.unknownTies.add(partition);
      if (pull[at].cursor) world.count(page.isReset ? 'reloads despite a cursor' : 'incremental pages');
    }
  }
}
