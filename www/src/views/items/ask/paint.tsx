import { conditionsIn } from './clauses.js';
import type { Plan } from './plan.js';
import type { Line } from './terms.js';

/** The text of the line in colours: keys are underlined, unknown attributes have a wavy line. It lies under the field, and screen readers skip it. */
export function Paint({ text, line, plan, known }: { text: string; line: Line; plan: Plan; known: ReadonlySet<string> }) {
  const marks = [
    ...line.misspellings.filter(({ to }) => to < text.trimEnd().length).map(({ from, to }) => ({ from, to, mark: 'wrong' })),
    ...[...line.conditions, ...line.groups].flatMap(conditionsIn).map((condition) => {
      const isUnknown =
        condition.name !== '' &&
        condition.label === undefined &&
        !known.has(condition.name) &&
        !known.has(condition.name.split(/[.[]/)[0] ?? '');
      return {
        from: condition.from,
        to: condition.to,
        mark: plan.keys.includes(condition) ? 'key' : isUnknown ? 'wrong' : 'filter',
      };
    }),
  ].sort((a, b) => a.from - b.from);
  let at = 0;
  const parts = marks.flatMap(({ from, to, mark }) => {
    if (from < at) return [];
    const before = text.slice(at, from);
    at = to;
    return [before, <span data-mark={mark}>{text.slice(from, to)}</span>];
  });
  return (
    <>
      {parts}
      {text.slice(at)}
    </>
  );
}
