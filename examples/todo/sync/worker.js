// The server. One Durable Object holds the authoritative database, and executes each page's writes again.
import { SnowglobeObject } from 'snowglobe/cloudflare';
import { SHARED_OWNER, template } from '../schema.js';

const MEMBERS = ['alice', 'bob'];
const LOOPBACK = ['127.0.0.1', 'localhost', '[::1]'];
const TEXT_LENGTH_MAX = 80;

/**
 * DEMO ONLY: on this machine, anyone can claim any name, and a deployed copy signs nobody in. Verify a session cookie instead, and
 * return undefined if it is invalid.
 */
function authenticate(request) {
  const { hostname, searchParams } = new URL(request.url);
  const id = searchParams.get('user');
  return id && LOOPBACK.includes(hostname) ? { id } : undefined;
}

/** Pages are untrusted. Returns true, or the reason for the rejection. */
function validate({ changes }) {
  for (const { newItem } of changes) {
    if (!newItem) continue;
    const { owner: _, made, text, done, ...unknown } = newItem;
    const isTask = Number.isSafeInteger(made) && typeof text === 'string' && typeof done === 'boolean';
    if (!isTask || Object.keys(unknown).length > 0) return 'The item is not a task.';
    // DEMO ONLY: a rule that throws leaves the write pending, as a firewall that blocks it would.
    if (text === 'stuck') throw new Error('A simulated defect');
    if (text.trim() === '' || text.length > TEXT_LENGTH_MAX) return `A task must have 1 to ${TEXT_LENGTH_MAX} characters.`;
  }
  return true;
}

export class TodoList extends SnowglobeObject {
  syncOptions() {
    return {
      template,
      authorize: ({ user, Key }) => Key.owner === SHARED_OWNER && MEMBERS.includes(user.id) && 'write',
      validate,
    };
  }

  fetch(request) {
    return this.acceptSync(request, authenticate(request));
  }
}

export default {
  fetch(request, env) {
    if (new URL(request.url).pathname !== '/sync') return new Response('Not found', { status: 404 });
    return env.TODO_LIST.getByName(SHARED_OWNER).fetch(request);
  },
};
