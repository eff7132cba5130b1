import { backend } from '../state/connection.js';
import { isThrottling } from '../state/region.js';

/** Says that capacity has no effect, wherever it is set or its effect is shown. */
export function Unenforced() {
  if (isThrottling.value !== false) return null;
  const kind = backend.value?.kind;
  return (
    <small>
      Capacity is not enforced: this database does not throttle requests that exceed it.
      {kind === 'endpoint' && (
        <>
          {' '}
          To enforce it, start the server with <code>--throttling</code>.
        </>
      )}
      {kind === 'page' && (
        <>
          {' '}
          To enforce it, open the database with <code>{'cluster: { throttling: true }'}</code>.
        </>
      )}
    </small>
  );
}
