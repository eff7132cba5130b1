// Evaluates the metric math expressions of one GetMetricData request.
import { type Expression, MetricMathError, type Operator, parse } from './parse.js';

/** The number of data points that the expressions of one request may process. */
const WORK_MAX = 2_000_000;

/** A time in epoch milliseconds, and a value. */
type Point = readonly [at: number, value: number];

export interface TimeSeries {
  readonly label: string;
  readonly periodMs: number;
  /** Oldest first. */
  readonly points: readonly Point[];
}

/** A scalar, a string argument, a time series, or an array of time series. */
type Value = number | string | TimeSeries | TimeSeries[];
type Operand = number | TimeSeries;

const OPERATORS: Readonly<Record<Operator, (left: number, right: number) => number | boolean>> = {
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '/': (a, b) => a / b,
  '^': (a, b) => a ** b,
  '==': (a, b) => a === b,
  '!=': (a, b) => a !== b,
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
  '>': (a, b) => a > b,
  '>=': (a, b) => a >= b,
  '&&': (a, b) => a !== 0 && b !== 0,
  '||': (a, b) => a !== 0 || b !== 0,
};

function operand(value: Value | undefined): Operand {
  if (value === undefined || typeof value === 'string' || Array.isArray(value)) {
    throw new MetricMathError(`Expected a number or a time series${typeof value === 'string' ? `, not '${value}'` : ''}`);
  }
  return value;
}

function series(value: Value | undefined): TimeSeries {
  if (typeof value !== 'object' || Array.isArray(value)) throw new MetricMathError('Expected a time series');
  return value;
}

const seriesArray = (value: Value | undefined): TimeSeries[] => (Array.isArray(value) ? value : [series(value)]);
const sum = (values: number[]): number => values.reduce((total, value) => total + value, 0);

/** A function's least and greatest number of arguments, and its implementation. */
type MathFunction = readonly [min: number, max: number, call: (math: MetricMath, args: Value[]) => Value];

/** Applies to a time series, or to each in an array. */
const each = (transform: (points: readonly Point[]) => Point[]): MathFunction => [
  1,
  1,
  (math, [input]) => math.transform(input, ({ points }) => transform(points)),
];

const pointwise = (apply: (value: number) => number): MathFunction => [
  1,
  1,
  (math, [input]) =>
    typeof input === 'number'
      ? apply(input)
      : math.transform(input, ({ points }) => points.map(([at, value]) => [at, apply(value)])),
];

/** Compares each data point with the previous one. */
const change = (apply: (difference: number, seconds: number) => number): MathFunction =>
  each((points) =>
    points.slice(1).map(([at, value], index) => [at, apply(value - points[index]![1], (at - points[index]![0]) / 1000)]),
  );

/** Reduces a time series to a scalar, and an array to a time series. */
const aggregate = (reduce: (values: number[], count: number) => number): MathFunction => [
  1,
  1,
  (math, [input]) => {
    if (Array.isArray(input))
      return math.combine(input, (values) =>
        reduce(
          values.filter((value) => value !== undefined),
          input.length,
        ),
      );
    const values = series(input).points.map(([, value]) => value);
    math.charge(values.length);
    return reduce(values, values.length);
  },
];

const FUNCTIONS: Readonly<Record<string, MathFunction>> = {
  ABS: pointwise(Math.abs),
  AVG: aggregate((values, count) => sum(values) / count),
  CEIL: pointwise(Math.ceil),
  DIFF: change((difference) => difference),
  DIFF_TIME: change((_, seconds) => seconds),
  FILL: [2, 2, (math, [input, filler]) => math.transform(input, (one) => math.fill(one, filler))],
  FLOOR: pointwise(Math.floor),
  IF: [
    2,
    3,
    (math, args) => {
      const operands = args.map(operand);
      const [condition, whenTrue, whenFalse] = operands;
      if (typeof condition === 'number') return (condition === 0 ? whenFalse : whenTrue) ?? math.combine([], () => 0);
      return math.combine(operands, ([test, yes = 0, no]) => (test === undefined ? undefined : test === 0 ? no : yes));
    },
  ],
  MAX: aggregate((values) => values.reduce((a, b) => Math.max(a, b), Number.NEGATIVE_INFINITY)),
  METRIC_COUNT: [1, 1, (_, [input]) => seriesArray(input).length],
  METRICS: [0, 1, (math, [part = '']) => math.metrics(part)],
  MIN: aggregate((values) => values.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY)),
  PERIOD: [1, 1, (_, [input]) => series(input).periodMs / 1000],
  RATE: change((difference, seconds) => difference / seconds),
  REMOVE_EMPTY: [1, 1, (_, [input]) => seriesArray(input).filter(({ points }) => points.length > 0)],
  RUNNING_SUM: each((points) => {
    let total = 0;
    return points.map(([at, value]) => {
      total += value;
      return [at, total];
    });
  }),
  SUM: aggregate(sum),
  TIME_SERIES: [
    1,
    1,
    (math, [value]) =>
      math.transform(
        math.combine([], () => 0),
        (empty) => math.fill(empty, operand(value)),
      ),
  ],
};

export class MetricMath {
  /** By query id; `undefined` while an expression is being evaluated. */
  readonly #results = new Map<string, Value | undefined>();
  #work = 0;

  /** `queries` has a time series for each metric, and the source of each expression. */
  constructor(
    private readonly queries: ReadonlyMap<string, TimeSeries | string>,
    private readonly span: { readonly from: number; readonly to: number },
  ) {}

  /** The result of a query. @throws MetricMathError */
  result(id: string): TimeSeries | TimeSeries[] {
    const value = this.#query(id);
    if (typeof value === 'object') return value;
    throw new MetricMathError('The result must be a time series or an array of time series');
  }

  #query(id: string): Value {
    const query = this.queries.get(id);
    if (query === undefined) throw new MetricMathError(`Unknown id '${id}'`);
    if (typeof query !== 'string') return query;
    if (!this.#results.has(id)) {
      this.#results.set(id, undefined);
      const { expression, ids } = parse(query);
      // Dependencies come first, so that the depths of several expressions do not add up on the stack.
      for (const other of ids) this.#query(other);
      this.#results.set(id, this.#evaluate(expression));
    }
    const value = this.#results.get(id);
    if (value === undefined) throw new MetricMathError(`'${id}' depends on itself`);
    return value;
  }

  #evaluate(node: Expression): Value {
    switch (node.kind) {
      case 'number':
      case 'string':
        return node.value;
      case 'id':
        return this.#query(node.id);
      case 'array':
        return node.elements.flatMap((element) => {
          const array = seriesArray(this.#evaluate(element));
          this.charge(array.length);
          return array;
        });
      case 'binary':
        return this.#binary(node.operator, this.#evaluate(node.left), this.#evaluate(node.right));
      case 'call': {
        if (!Object.hasOwn(FUNCTIONS, node.name)) {
          throw new MetricMathError(
            `Snowglobe does not support the function ${node.name}; use one of ${Object.keys(FUNCTIONS).join(', ')}`,
          );
        }
        const [min, max, call] = FUNCTIONS[node.name]!;
        if (node.args.length < min || node.args.length > max)
          throw new MetricMathError(`Wrong number of arguments for ${node.name}`);
        const args = node.args.map((arg) => this.#evaluate(arg));
        this.charge(sum(args.map((arg) => (Array.isArray(arg) ? arg.length : 1))));
        return call(this, args);
      }
    }
  }

  #binary(operator: Operator, left: Value, right: Value): Value {
    const apply = ([a = 0, b = 0]: (number | undefined)[]): number => Number(OPERATORS[operator](a, b));
    if (typeof left === 'number' && typeof right === 'number') return apply([left, right]);
    if (Array.isArray(left)) return left.map((one) => this.combine([one, operand(right)], apply, one.label));
    if (Array.isArray(right)) return right.map((one) => this.combine([operand(left), one], apply, one.label));
    return this.combine([operand(left), operand(right)], apply);
  }

  /** Accounts for work before it is done. */
  charge(points: number): void {
    this.#work += points;
    if (this.#work > WORK_MAX) {
      throw new MetricMathError(
        `The expressions process more than ${WORK_MAX} data points; increase the period or shorten the time range`,
      );
    }
  }

  /** The metrics whose id contains a string. */
  metrics(part: Value): TimeSeries[] {
    if (typeof part !== 'string') throw new MetricMathError('The argument of METRICS must be a string');
    this.charge(this.queries.size);
    return [...this.queries].flatMap(([id, query]) => (typeof query !== 'string' && id.includes(part) ? [query] : []));
  }

  transform(input: Value | undefined, apply: (one: TimeSeries) => Point[]): TimeSeries | TimeSeries[] {
    const transformed = (one: TimeSeries): TimeSeries => {
      this.charge(1 + one.points.length);
      return { ...one, points: apply(one).filter(([, value]) => Number.isFinite(value)) };
    };
    return Array.isArray(input) ? input.map(transformed) : transformed(series(input));
  }

  /** Computes a data point for each timestamp of any operand. Those without a finite value, as after a division by zero, are dropped. */
  combine(operands: readonly Operand[], apply: (values: (number | undefined)[]) => number | undefined, label = ''): TimeSeries {
    const all = operands.filter((one) => typeof one !== 'number');
    this.charge(1 + sum(all.map(({ points }) => points.length)));
    const times = [...new Set(all.flatMap(({ points }) => points.map(([at]) => at)))].sort((a, b) => a - b);
    this.charge(times.length * operands.length);
    const columns = operands.map((one) => (typeof one === 'number' ? one : new Map(one.points)));
    const points = times.flatMap((at): Point[] => {
      const value = apply(columns.map((column) => (typeof column === 'number' ? column : column.get(at))));
      return value !== undefined && Number.isFinite(value) ? [[at, value]] : [];
    });
    return { label, periodMs: all.reduce((longest, { periodMs }) => Math.max(longest, periodMs), 60_000), points };
  }

  /** The data points of FILL: one for each period of the request, if the filler has a value for it. */
  fill({ points, periodMs }: TimeSeries, filler: Value | undefined): Point[] {
    const source = filler === 'REPEAT' || filler === 'LINEAR' ? filler : operand(filler);
    const first = Math.floor(this.span.from / periodMs) * periodMs;
    this.charge((this.span.to - first) / periodMs + (typeof source === 'object' ? source.points.length : 0));
    const others = new Map(typeof source === 'object' ? source.points : []);
    const filled: Point[] = [];
    let next = 0;
    for (let at = first; at < this.span.to; at += periodMs) {
      while (next < points.length && points[next]![0] <= at) filled.push(points[next++]!);
      const [before, after] = [points[next - 1], points[next]];
      if (before?.[0] === at) continue;
      let value = typeof source === 'number' ? source : others.get(at);
      if (source === 'REPEAT') value = before?.[1];
      if (source === 'LINEAR' && before && after)
        value = before[1] + ((after[1] - before[1]) * (at - before[0])) / (after[0] - before[0]);
      if (value !== undefined) filled.push([at, value]);
    }
    return filled.concat(points.slice(next));
  }
}
