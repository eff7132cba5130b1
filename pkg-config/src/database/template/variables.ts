// Resolves the variables of a serverless.yml on demand. It never runs code and never calls AWS: the user supplies such values.
import { isRecord } from '../../base/checks.js';
import type { Directory } from './cloudformation.js';
import { type Document, isTrue } from './definition.js';
import { type Budget, DEPTH_MAX, tooDeep } from './limits.js';
import type { OpenNames } from './open-names.js';
import { type Parts, parseVariables, type Reference, type Variable } from './variable-syntax.js';

/** A value that depends on variables without a value. */
export class Unresolved {
  constructor(readonly names: readonly string[]) {}

  /** CloudFormation's dynamic references. The user is asked for one only if a table needs it. */
  toString(): string {
    return this.names.map((name) => `{{resolve:${name}}}`).join('');
  }
}

export const isFile = (name: string): boolean => name.startsWith('file(');

/** The sources whose values can be supplied without the prefix: `stage` for `opt:stage`. */
const USER_SOURCES = ['opt', 'env', 'param'];
const CODE = /\.[cm]?[jt]s$/;
const DOTENV_LINE = /^[ \t]*(?:export[ \t]+)?([\w.-]+)[ \t]*=[ \t]*(?:"([^"]*)"|'([^']*)'|([^#\r\n]*))/gm;

export class Variables {
  readonly stage: unknown;
  private readonly braces: number;
  private readonly dotenv = new Map<string, string>();
  /** A string has the same value wherever it occurs. */
  private readonly values = new Map<string, unknown>();
  /** The strings being resolved, outermost first. */
  private readonly pending: string[] = [];
  private depth = 0;

  constructor(
    private readonly config: Document,
    private readonly directory: Directory | undefined,
    private readonly account: string,
    private readonly open: OpenNames,
    private readonly budget: Budget,
  ) {
    const { provider } = config;
    this.braces = isRecord(provider) && /\{\\?\{/.test(String(provider['variableSyntax'])) ? 2 : 1;
    this.loadDotenv('.env');
    this.stage = this.setting('stage', 'dev');
    if (typeof this.stage === 'string') this.loadDotenv(`.env.${this.stage}`);
  }

  /** The value at a path, without resolving anything beside it or inside it. */
  at(root: unknown, ...path: readonly string[]): unknown {
    this.budget.spend(1 + path.length);
    let value = this.resolve(root);
    for (const name of path) {
      if (value instanceof Unresolved) break;
      const isPresent = typeof value === 'object' && value !== null && Object.hasOwn(value, name);
      value = isPresent ? this.resolve((value as Document)[name]) : undefined;
    }
    return value ?? undefined;
  }

  /** A copy with all variables resolved. */
  expand(node: unknown, depth = 0): unknown {
    if (depth === DEPTH_MAX) throw tooDeep(this.budget.subject);
    const value = this.at(node);
    if (value instanceof Unresolved) return String(value);
    if (typeof value === 'string') {
      this.budget.spend(0, value.length);
      // The syntax of the plugin serverless-pseudo-parameters.
      return value.includes('#{AWS::') ? { 'Fn::Sub': value.replaceAll('#{AWS::', '${AWS::') } : value;
    }
    if (Array.isArray(value)) return value.map((element) => this.expand(element, depth + 1));
    if (!isRecord(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, this.expand(field, depth + 1)]));
  }

  /** The name of the service. Before version 3 of the framework, `service` could be an object. */
  get service(): unknown {
    return this.at(this.config, 'service', 'name') ?? this.at(this.config, 'service');
  }

  private resolve(node: unknown): unknown {
    if (isRecord(node) && typeof node['$ref'] === 'string') {
      const [path, pointer = ''] = node['$ref'].split('#');
      const address = pointer.split('/').filter(Boolean).join('.');
      return this.resolve(`$${'{'.repeat(this.braces)}file(${path}):${address}${'}'.repeat(this.braces)}`);
    }
    if (typeof node !== 'string' || !node.includes('${')) return node;
    if (this.values.has(node)) return this.values.get(node);
    if (this.pending.includes(node)) {
      const cycle = [...this.pending.slice(this.pending.indexOf(node)), node].map(excerpt);
      throw new Error(`${this.budget.subject} has circular variables: ${cycle.join(' -> ')}`);
    }
    this.pending.push(node);
    const value = this.join(this.parse(node));
    this.pending.pop();
    this.values.set(node, value);
    return value;
  }

  private parse(text: string): Parts {
    // A variable has at least five characters.
    this.budget.spend(text.length / 5);
    try {
      return parseVariables(text, this.braces);
    } catch (error) {
      throw new Error(`${this.budget.subject} has an invalid variable in ${excerpt(text)}: ${(error as Error).message}`);
    }
  }

  /** A single variable can have any type. With other text, its value becomes part of a string. */
  private join(parts: Parts): unknown {
    const values = parts.map((part) => (typeof part === 'string' ? part : this.variable(part)));
    if (values.length === 1) return values[0];
    const names = new Set<string>();
    for (const value of values) {
      if (value instanceof Unresolved) {
        this.budget.spend(value.names.length);
        for (const name of value.names) names.add(name);
      } else if (typeof value === 'object' && value !== null) {
        const text = excerpt(this.pending.at(-1) ?? '');
        throw new Error(`${this.budget.subject} has a variable in ${text} whose value is an object or a list, not a string`);
      } else this.budget.spend(0, String(value).length);
    }
    return names.size > 0 ? new Unresolved([...names]) : values.join('');
  }

  private variable({ alternatives }: Variable): unknown {
    if (++this.depth > DEPTH_MAX) throw tooDeep(this.budget.subject);
    try {
      let first: string | undefined;
      for (const alternative of alternatives) {
        if ('literal' in alternative) return alternative.literal && this.join(alternative.literal);
        const { name, value } = this.reference(alternative);
        if (value !== undefined) return value;
        first ??= name;
      }
      return new Unresolved([first ?? '']);
    } finally {
      this.depth -= 1;
    }
  }

  private reference({ source, ...operands }: Reference): { name: string; value: unknown } {
    const values = [operands.argument, operands.address].map((parts) => parts && this.join(parts));
    const unresolved = values.find((value) => value instanceof Unresolved);
    if (unresolved !== undefined) return { name: source, value: unresolved };
    const [argument, address = ''] = values.map((value) => (value === undefined ? undefined : String(value)));
    const name = `${source}${argument === undefined ? '' : `(${argument})`}${address === '' ? '' : `:${address}`}`;
    this.budget.spend(1, name.length);
    const given = this.open.get(name) ?? (USER_SOURCES.includes(source) ? this.open.get(address) : undefined);
    return { name, value: given ?? this.lookUp(source, argument ?? '', address, name) };
  }

  /** Undefined if the source has no such value, or needs AWS or a plugin. */
  private lookUp(source: string, argument: string, address: string, name: string): unknown {
    const path = address.split('.').filter(Boolean);
    switch (source) {
      case 'self': {
        if (address === 'service' || address === 'service.name') return this.service;
        // A user can supply a value in an unreadable file, but not the file.
        const parent = this.at(this.config, ...path.slice(0, -1));
        if (parent instanceof Unresolved && parent.names.some(isFile)) return new Unresolved([name]);
        return this.at(this.config, ...path) ?? this.defaultOf(address);
      }
      case 'env':
        return environmentVariable(address) ?? this.dotenv.get(address);
      case 'param':
        return this.parameter(address);
      case 'file':
        return this.file(argument, path, name);
      case 'strToBool':
        return argument === '1' || isTrue(argument);
      case 'sls':
        return address === 'stage' ? this.setting('stage', 'dev') : undefined;
      case 'aws':
        if (address === 'region') return this.setting('region', 'us-east-1');
        return address === 'accountId' ? this.account : address === 'partition' ? 'aws' : undefined;
      default:
        return undefined;
    }
  }

  private defaultOf(address: string): unknown {
    if (address === 'provider.stage') return this.setting('stage', 'dev');
    return address === 'provider.region' ? this.setting('region', 'us-east-1') : undefined;
  }

  /** The stage or region of the deployment. */
  private setting(name: string, otherwise: string): unknown {
    return this.open.get(name) ?? this.open.get(`opt:${name}`) ?? this.at(this.config, 'provider', name) ?? otherwise;
  }

  private parameter(name: string): unknown {
    // While the stage itself is being resolved, only the default parameters apply.
    const { stage = 'default' } = this;
    if (stage instanceof Unresolved) return stage;
    const of = (key: string): unknown =>
      this.at(this.config, 'stages', key, 'params', name) ?? this.at(this.config, 'params', key, name);
    return of(String(stage)) ?? of('default');
  }

  private file(file: string, path: readonly string[], name: string): unknown {
    // The default of such a variable does not apply, because the file may well have a value.
    if (this.directory === undefined || CODE.test(file)) {
      const reason = CODE.test(file)
        ? 'is code, which Snowglobe does not run'
        : 'is only read if the template is given as a path';
      this.open.note(`${file} ${reason}`);
      return new Unresolved([name]);
    }
    const content = this.directory.read(file);
    if (content === undefined) this.open.note(`${file} does not exist`);
    return this.at(content, ...path);
  }

  private loadDotenv(file: string): void {
    for (const [, name, double, single, bare] of String(this.directory?.read(file) ?? '').matchAll(DOTENV_LINE)) {
      this.dotenv.set(name!, double ?? single ?? bare!.trim());
    }
  }
}

function environmentVariable(name: string): string | undefined {
  // biome-ignore lint/style/noRestrictedGlobals: a template may refer to environment variables.
  const value = typeof process === 'object' ? process.env?.[name] : undefined;
  return typeof value === 'string' ? value : undefined;
}

function excerpt(text: string): string {
  return text.length > 80 ? `${text.slice(0, 80)}...` : text;
}
