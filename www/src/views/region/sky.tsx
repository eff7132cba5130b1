import type { PartitionDescription } from '../../backend/cluster.js';
import { amount } from '../../data/words.js';
import { Icon } from '../../parts/icon.js';
import { cut, isCut, type Link, linksOf, power, spreadLeaders } from '../../state/control.js';
import type { Frame } from '../../state/history.js';
import { moment } from '../../state/player.js';
import { mayControl } from '../../state/region.js';
import { House, lightsOf } from './house.js';
import { areLeadersUneven, statusOf } from './status.js';
import './sky.css';

interface SkyProps {
  readonly frame: Frame;
  /** The partitions, in the order of the lanes. */
  readonly partitions: readonly PartitionDescription[];
  readonly zones: readonly string[];
}

/** A house for each zone, and the links between them. */
export function Sky({ frame, partitions, zones }: SkyProps) {
  const canRebalance =
    mayControl.value && moment.value === undefined && statusOf(frame).tone === 'good' && areLeadersUneven(frame);
  return (
    <div class="sky">
      {canRebalance && (
        <button
          type="button"
          class="small rebalance"
          title="Spreads the leaders evenly over the zones"
          onClick={() => void spreadLeaders(partitions)}
        >
          Rebalance leaders
        </button>
      )}
      {zones.map((zone, number) => (
        <Zone key={zone} zone={zone} number={number} partitions={partitions} />
      ))}
      {linksOf(zones).map((link) => (
        <Wire key={link.join('')} link={link} isOff={isCut(link, partitions, frame.network)} zones={zones} />
      ))}
    </div>
  );
}

interface ZoneProps {
  readonly zone: string;
  readonly number: number;
  readonly partitions: readonly PartitionDescription[];
}

function Zone({ zone, number, partitions }: ZoneProps) {
  const replicas = partitions.map((partition) => partition.replicas.find((replica) => replica.zone === zone));
  const leaders = replicas.filter((replica) => replica?.role === 'leader').length;
  const isDark = replicas.length > 0 && replicas.every((replica) => replica === undefined || replica.role === 'down');
  const state = isDark ? 'down' : amount(leaders, 'leader');
  const deed = isDark ? 'Restart the zone' : 'Simulate an outage';
  const look = { class: 'zone', style: { '--column': number + 2 }, 'data-dark': isDark };
  const content = (
    <>
      <House number={number} lights={lightsOf(partitions, zone)} />
      <span>
        Zone <b>{zone}</b>
      </span>
      <small>{state}</small>
    </>
  );
  if (!mayControl.value) return <div {...look}>{content}</div>;
  return (
    <button
      type="button"
      {...look}
      aria-label={`Zone ${zone}, ${state}. ${deed}`}
      title={deed}
      onClick={() => void power(zone, isDark)}
    >
      {content}
    </button>
  );
}

interface WireProps {
  readonly link: Link;
  readonly isOff: boolean;
  readonly zones: readonly string[];
}

function Wire({ link, isOff, zones }: WireProps) {
  const [first, last] = link.map((zone) => zones.indexOf(zone)) as [number, number];
  const isLong = last - first > 1;
  const name = `${isOff ? 'Restore' : 'Cut'} the link between zones ${link.join(' and ')}`;
  return (
    <span class="wire" data-long={isLong} data-off={isOff} style={{ gridColumn: `${first + 2} / ${last + 3}` }}>
      {isLong && (
        <svg viewBox="0 0 100 20" preserveAspectRatio="none" aria-hidden="true">
          <path d="M0 20C8 4 20 1 50 1s42 3 50 19" />
        </svg>
      )}
      {mayControl.value && (
        <button type="button" aria-label={name} aria-pressed={isOff} title={name} onClick={() => void cut(link, isOff)}>
          <Icon name="cut" />
        </button>
      )}
    </span>
  );
}
