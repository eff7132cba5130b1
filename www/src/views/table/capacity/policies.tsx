import { count } from '../../../data/words.js';
import { supports } from '../../../state/target.js';
import type { Place } from './now.js';
import { ACCESSES, UNIT_NAMES } from './settings.js';
import { Apply } from './use.js';

/** The auto scaling policies of a table and its indexes. They are stored, so they outlast the traffic that a simulation needs. */
export function Policies({ table, places }: { table: string; places: readonly Place[] }) {
  const policies = places.flatMap(({ index, units, scaling }) =>
    ACCESSES.flatMap((access) => {
      const policy = scaling[access];
      if (policy === undefined) return [];
      const current = units?.[access === 'read' ? 'ReadCapacityUnits' : 'WriteCapacityUnits'];
      const now = current === undefined ? 'inactive while on-demand' : `now ${count(current)}`;
      const range = `${count(policy.min)} to ${count(policy.max)} ${UNIT_NAMES[access]}`;
      return [`${access === 'read' ? 'Reads' : 'Writes'} of ${index ?? table}: ${range}, ${now}, target ${policy.target} %`];
    }),
  );
  if (policies.length === 0) return null;
  return (
    <section class="card" aria-label="Auto scaling">
      <h2>Auto scaling</h2>
      {policies.map((policy) => (
        <p key={policy}>{policy}</p>
      ))}
      {supports('writes') && (
        <Apply
          table={table}
          places={places}
          next={places.map((place) => ({ ...place, scaling: {} }))}
          label="Turn off auto scaling"
        />
      )}
    </section>
  );
}
