import { signal } from '@preact/signals';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { PartitionDescription } from '../../backend/cluster.js';
import { lanesOf, shareOf } from '../../data/partitions.js';
import { count } from '../../data/words.js';
import { Keys } from '../../parts/keyboard.js';
import { act, turn } from '../../state/control.js';
import { shown } from '../../state/player.js';
import { address } from '../../state/route.js';
import { supports } from '../../state/target.js';
import type { Pressed } from './keys.js';
import { roleOf } from './lane.js';
import './details.css';

const pressed = signal<(Pressed & { readonly button: HTMLElement }) | undefined>(undefined);

/** Tells more of a partition or a replica, beside the button that was pressed. */
export function open(what: Pressed, button: HTMLElement): void {
  pressed.value = { ...what, button };
}

const MARGIN = 8;

/** A small window about what was pressed. It follows the region while it is open. */
export function Details() {
  const box = useRef<HTMLDivElement>(null);
  const about = pressed.value;
  // Before the next key, which belongs to the window.
  useLayoutEffect(() => {
    const window = box.current;
    if (about === undefined || window === null) return;
    window.showPopover();
    const at = about.button.getBoundingClientRect();
    const isLow = at.bottom + window.offsetHeight + MARGIN > innerHeight;
    window.style.left = `${Math.max(MARGIN, Math.min(at.left, innerWidth - window.offsetWidth - MARGIN))}px`;
    window.style.top = `${isLow ? Math.max(MARGIN, at.top - window.offsetHeight - 4) : at.bottom + 4}px`;
    window.focus();
  }, [about]);
  const close = () => {
    const button = about?.button;
    box.current?.hidePopover();
    button?.focus();
  };
  const forget = (event: { readonly newState: string }) => {
    if (event.newState === 'closed') pressed.value = undefined;
  };
  const turnByKey = (event: KeyboardEvent) => {
    if (about?.replica === undefined || (event.key !== 'k' && event.key !== 'r')) return;
    close();
    void turn(about.replica, event.key === 'r');
  };
  const lane = lanesOf(shown.value?.partitions ?? []).find(({ partition }) => partition.id === about?.partition);
  return (
    <div
      ref={box}
      class="popover"
      popover="auto"
      role="dialog"
      tabIndex={-1}
      aria-label={lane?.title ?? 'Details'}
      onToggle={forget}
      onKeyDown={turnByKey}
    >
      {about !== undefined && lane === undefined && <p>This partition no longer exists.</p>}
      {about !== undefined &&
        lane !== undefined &&
        (about.replica === undefined ? (
          <PartitionFacts title={lane.title} partition={lane.partition} onDone={close} />
        ) : (
          <ReplicaFacts title={lane.title} partition={lane.partition} id={about.replica} onDone={close} />
        ))}
    </div>
  );
}

interface FactsProps {
  readonly title: string;
  readonly partition: PartitionDescription;
  readonly onDone: () => void;
}

function PartitionFacts({ title, partition, onDone }: FactsProps) {
  const [from, to] = shareOf(partition).map((share) => Math.round(share * 100));
  const { table, index, ballot, id } = partition;
  const split = () => {
    onDone();
    void act('split', id);
  };
  return (
    <>
      <h3>{title}</h3>
      <Facts
        facts={{
          'Hash range': `${from} to ${to} %`,
          'Belongs to': index === undefined ? `table ${table}` : `index ${index} of ${table}`,
          ...(ballot !== undefined && { Ballot: count(ballot) }),
        }}
      />
      <div class="row">
        {supports('faults') && (
          <button type="button" onClick={split}>
            Split
          </button>
        )}
        <a class="button" href={address(['table', table, 'items'], { via: index })}>
          Items
        </a>
        <a class="button" href={address(['metrics'], { scope: table })}>
          Metrics
        </a>
      </div>
    </>
  );
}

function ReplicaFacts({ title, partition, id, onDone }: FactsProps & { readonly id: number }) {
  const replica = partition.replicas.find((one) => one.id === id);
  if (replica === undefined) return <p>This replica has been replaced.</p>;
  const isOff = replica.role === 'down';
  const press = () => {
    onDone();
    void turn(id, isOff);
  };
  return (
    <>
      <h3>
        {title}, zone {replica.zone}
      </h3>
      <Facts
        facts={{
          Role: roleOf(replica),
          'Log index': count(replica.appended),
          'Commit index': count(replica.committed),
          'Applied index': count(replica.applied),
          'Replica ID': String(id),
        }}
      />
      {supports('faults') && (
        <div class="row">
          <button type="button" class={isOff ? undefined : 'danger'} onClick={press}>
            {isOff ? 'Restart' : 'Kill'}
            <Keys of={isOff ? 'r' : 'k'} />
          </button>
        </div>
      )}
    </>
  );
}

function Facts({ facts }: { readonly facts: Readonly<Record<string, string>> }) {
  return (
    <dl class="facts">
      {Object.entries(facts).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd class="number">{value}</dd>
        </div>
      ))}
    </dl>
  );
}
