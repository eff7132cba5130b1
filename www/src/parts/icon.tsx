/** The icons, as paths in a square of 16 by 16. */
const PATHS = {
  again: 'M13 8a5 5 0 1 1-1.6-3.7M13.2 2.3v3h-3',
  back: 'M12 3.5v9L6 8zM4 3.5v9',
  bucket: 'M2.8 4.5h10.4l-1.4 9H4.2zM5 4.5a3 2.5 0 0 1 6 0',
  chart: 'M2.5 13.5h11M4 11V8M7 11V4M10 11V6.5M13 11V3',
  check: 'm3 8.5 3.3 3.3L13 5',
  close: 'm4 4 8 8M12 4l-8 8',
  copy: 'M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3',
  cut: 'M4.5 6.3 13 12M4.5 9.7 13 4M3.5 3a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6M3.5 9.4a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6',
  half: 'M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2M8 2v12',
  house: 'M2.5 7.5 8 2.8l5.5 4.7M4 6.6v6.9h8V6.6M7 13.5v-3.4h2v3.4',
  key: 'M5.5 7.5a2.8 2.8 0 1 0 0 5.6 2.8 2.8 0 0 0 0-5.6M7.5 8.3 13.5 2.5M11 5l2 2',
  list: 'M2.5 4h.01M2.5 8h.01M2.5 12h.01M5.5 4h8M5.5 8h8M5.5 12h8',
  more: 'M3.5 8h.01M8 8h.01M12.5 8h.01',
  next: 'M4 3.5v9L10 8zM12 3.5v9',
  pause: 'M5.5 3.5v9M10.5 3.5v9',
  play: 'M5 3.2v9.6L12.6 8z',
  plus: 'M8 3v10M3 8h10',
  pulse: 'M1.5 8.5h3L6.5 3l3 10 2-4.5h3',
  search: 'M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9M10.4 10.4 14 14',
  table: 'M2.5 3.5h11v9h-11zM2.5 6.5h11M6 6.5v6',
  warning: 'M8 2.5 14 13H2zM8 6.5v3M8 11.2v.1',
} as const;

export type IconName = keyof typeof PATHS;

/** A small picture beside words. Screen readers skip it. */
export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
