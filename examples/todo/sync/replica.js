import { openReplica } from 'snowglobe/sync';
import { SHARED_OWNER, template } from '../schema.js';
import { currentUser, isWorkingOffline } from './demo.jsx';

/** Needs no network. Each user has a separate replica, which also stores their pending and rejected writes. */
export async function openSharedList() {
  const user = currentUser();
  const db = await openReplica({
    name: `todo-${user}`,
    version: 1,
    template,
    user,
    // DEMO ONLY: with a session cookie, `url: '/sync'` replaces these two options.
    url: `/sync?user=${encodeURIComponent(user)}`,
    headers() {
      if (isWorkingOffline()) throw new Error('Working offline');
      return {};
    },
  });
  try {
    await db.sync.subscribe({ TableName: 'Task', Key: { owner: SHARED_OWNER } });
  } catch (error) {
    await db.close();
    throw error;
  }
  return db;
}
