// DEMO ONLY: a sign-in without credentials, and a switch that simulates a network outage.
import { useEffect, useState } from 'react';

export const currentUser = () => new URLSearchParams(location.search).get('user') || 'alice';

// In localStorage, so that it survives a reload and applies to whichever tab owns the replica.
const offlineKey = () => `offline-${currentUser()}`;
export const isWorkingOffline = () => localStorage.getItem(offlineKey()) === 'true';

export function DemoControls({ db }) {
  const [isOffline, setOffline] = useState(isWorkingOffline);
  useEffect(() => {
    const update = () => setOffline(isWorkingOffline());
    addEventListener('storage', update);
    return () => removeEventListener('storage', update);
  }, []);

  const toggle = ({ target: { checked } }) => {
    localStorage.setItem(offlineKey(), checked);
    setOffline(checked);
    // The sync status reports a failure.
    db?.sync.now().catch(() => {});
  };
  return (
    <fieldset>
      <legend>Demo sign-in: no authentication</legend>
      {Object.entries({ alice: 'Alice', bob: 'Bob' }).map(([id, name]) => (
        <a key={id} href={`?user=${id}`} aria-current={id === currentUser()}>
          {name}
        </a>
      ))}
      <label>
        <input type="checkbox" role="switch" aria-checked={isOffline} checked={isOffline} onChange={toggle} />
        Work offline
      </label>
    </fieldset>
  );
}
