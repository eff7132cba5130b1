import { backend } from '../state/connection.js';
import { address } from '../state/route.js';
import type { Capability } from '../state/target.js';

/** Replaces a page that a URL names, if the database lacks what it needs. */
export function Unsupported({ needs }: { needs: Capability | undefined }) {
  return (
    <section class="empty">
      <h1>This page is not available</h1>
      <p>
        {needs === 'writes' ? 'The connection is read-only.' : `It is not supported by ${backend.value?.label}.`}{' '}
        <a href={address(['tables'])}>Show the tables</a>
      </p>
    </section>
  );
}
