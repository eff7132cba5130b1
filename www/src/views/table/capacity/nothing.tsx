import type { ComponentChildren } from 'preact';
import { Globe } from '../../../parts/globe.js';
import { Unenforced } from '../../../parts/unenforced.js';
import { address } from '../../../state/route.js';
import type { Place } from './now.js';
import { Policies } from './policies.js';

interface NothingProps {
  readonly table: string;
  readonly places: readonly Place[];
  /** How far back it was looked. */
  readonly span: string;
  /** What chooses that. */
  readonly spans: ComponentChildren;
}

/** What to do where there is no load that could be played again. */
export function Nothing({ table, places, span, spans }: NothingProps) {
  return (
    <div class="cards capacity">
      <Policies table={table} places={places} />
      <section class="card quiet-hours">
        <Globe size={72} />
        <h2>
          {table} has no recorded traffic in the last {span}
        </h2>
        <p>
          Run your application for a few minutes. This page then replays its traffic in each capacity mode, and estimates cost
          and throttling. Metrics are kept in memory for three hours, and a restart clears them.
        </p>
        <div class="row">
          <a class="button main" href={address(['welcome'])}>
            Connect an application
          </a>
          <a class="button" href={address(['table', table, 'settings'])}>
            Edit capacity
          </a>
        </div>
        {spans}
      </section>
      <Unenforced />
    </div>
  );
}
