import type { AttributeValue, Item } from '../../../backend/backend.js';
import { valueWords } from '../../../data/item-words.js';
import { cellText, visible } from '../../../data/plain-json.js';
import { placesOf } from '../attributes.js';
import type { Column, Shown } from './columns.js';

/** Letters of a text that a cell has, and that it shows to whoever rests on it. */
const LONGEST = 300;
const LONGEST_TITLE = 2_000;
const LETTER = 7.1;
/** A cell has one line, and would hide the others. */
const LINE_END = /\r\n?|\n/g;

interface CellProps {
  readonly id: string;
  readonly column: Column;
  readonly value: AttributeValue | undefined;
  readonly shown: Shown | undefined;
  /** True where the arrow keys are. */
  readonly isCurrent: boolean;
  /** The number of loaded items in the collection that this row starts. */
  readonly size: number;
}

/** One value of a row. The keys name the row. */
export function Cell({ id, column, value, shown, isCurrent, size }: CellProps) {
  const isNumber = shown === undefined && value?.['N'] !== undefined;
  const text = shown?.text ?? cellText(value);
  const isCut = text.length * LETTER > column.width - 16 || text.search(LINE_END) !== -1;
  return (
    <span
      role={column.key === -1 ? 'gridcell' : 'rowheader'}
      id={id}
      class="cell"
      data-edge={column.isEdge || undefined}
      data-derived={shown && true}
      data-type={value === undefined || shown !== undefined ? undefined : Object.keys(value)[0]}
      data-grouping={column.isGrouping}
      data-size={size || undefined}
      data-current={isCurrent || undefined}
      title={isNumber ? momentOf(text) : isCut ? text.slice(0, LONGEST_TITLE) : undefined}
    >
      {shown?.warning !== undefined && <b class="problem">{shown.warning} </b>}
      {column.summarized !== undefined ? (
        <Summary attributes={value?.['M'] as Item} />
      ) : isNumber ? (
        <NumberText text={text} column={column} />
      ) : (
        text.slice(0, LONGEST).replace(LINE_END, '↵')
      )}
    </span>
  );
}

function Summary({ attributes }: { attributes: Item }) {
  return (
    <>
      {Object.entries(attributes).map(([name, value]) => (
        <span key={name} class="summary-pair">
          <i>{visible(name)}</i> {valueWords(value)}{' '}
        </span>
      ))}
    </>
  );
}

/** A number whose point stands below the points of the others. */
function NumberText({ text, column }: { text: string; column: Column }) {
  const places = placesOf(text);
  const lack = column.places - places;
  // What lacks behind the point takes its room, and is no text.
  const room = `${places === -1 ? '.' : ''}${'0'.repeat(Math.max(0, places === -1 ? column.places : lack))}`;
  return (
    <>
      {column.key === -1 ? parted(text) : text}
      {lack > 0 && column.places > 0 && <i data-room={room} />}
    </>
  );
}

/** Thousands apart in amounts, but not in what is more likely a code or a moment. */
function parted(number: string): string {
  const [, sign = '', whole = '', rest = ''] = /^(-?)(\d+)(.*)$/.exec(number) ?? [];
  if (whole.length < 5 || whole.length > 9) return number;
  return `${sign}${whole.replace(/\B(?=(\d{3})+$)/g, ',')}${rest}`;
}

/** The moment that a number may stand for, as those do by which items expire. */
function momentOf(number: string): string | undefined {
  return /^[1-3]\d{9}$/.test(number) ? new Date(Number(number) * 1000).toLocaleString() : undefined;
}
