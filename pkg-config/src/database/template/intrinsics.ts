// The functions of CloudFormation templates: `Ref`, `Fn::Sub` and the like, as far as one template can answer them.
import { base64 } from '../../base/bytes.js';
import { isRecord } from '../../base/checks.js';
import { type Document, isTrue, section } from './definition.js';
import { type Budget, DEPTH_MAX, tooDeep } from './limits.js';
import type { OpenNames } from './open-names.js';

/** What a template stands in. */
export interface Surroundings {
  readonly region: string;
  readonly account: string;
  readonly open: OpenNames;
  readonly budget: Budget;
  /** The name of the stack, if it is known. */
  readonly stack?: string | undefined;
  /** What the stack around this one gives a parameter. */
  readonly passed?: ((parameter: string) => unknown) | undefined;
  /** What another stack exports under a name. */
  readonly imported?: ((name: string) => unknown) | undefined;
}

/** The resources that are tables. */
const TABLES = /^AWS::(?:DynamoDB::(?:Global)?Table|Serverless::SimpleTable)$/;

export function isTable(resource: unknown): resource is Document {
  return isRecord(resource) && TABLES.test(String(resource['Type']));
}

/** Answers the functions of one template. */
export class Resolver {
  readonly resources: Document;
  private readonly parameters: Document;
  private readonly conditions: Document;

  /** How many values are being resolved, each within the one before. */
  private depth = 0;

  constructor(
    private readonly template: Document,
    private readonly around: Surroundings,
  ) {
    this.parameters = section(template, 'Parameters');
    this.conditions = this.repeated(section(template, 'Conditions'));
    this.resources = this.repeated(section(template, 'Resources'));
  }

  /**
   * A value with all functions in it answered. `AWS::NoValue` is undefined, and absent from lists and objects.
   *
   * @throws Error if the value refers to itself
   */
  resolve(value: unknown): unknown {
    if (this.depth === DEPTH_MAX) throw tooDeep(this.around.budget.subject);
    this.around.budget.spend(1, typeof value === 'string' ? value.length : 0);
    this.depth += 1;
    try {
      return this.answered(value);
    } finally {
      this.depth -= 1;
    }
  }

  private answered(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((member) => this.resolve(member)).filter((member) => member !== undefined);
    if (typeof value === 'string') return this.dynamic(value);
    if (!isRecord(value)) return value;
    const [only, ...others] = Object.entries(value);
    if (only !== undefined && others.length === 0 && /^(?:Ref|Condition|Fn::\w+)$/.test(only[0])) {
      if (only[0] !== 'Condition' || typeof only[1] === 'string') return this.call(only[0], only[1]);
    }
    const members = Object.entries(value).map(([name, member]) => [name, this.resolve(member)] as const);
    return Object.fromEntries(members.filter(([, member]) => member !== undefined));
  }

  /** Whether a condition of the template holds. */
  holds(condition: unknown): boolean {
    if (condition === undefined || condition === null || condition === '') return true;
    const name = String(condition);
    if (!Object.hasOwn(this.conditions, name)) throw new Error(`The template has no condition ${name}`);
    return isTrue(this.resolve(this.conditions[name]));
  }

  /** The name of a table: by default the id that it has in the template. */
  nameOf(id: string): string {
    const given = this.around.open.get(id);
    if (given !== undefined) return String(given);
    const named = this.resolve(section(this.resources[id], 'Properties')['TableName']);
    return named === undefined || named === null || named === '' ? id : String(named);
  }

  /** What the template exports under a name to other stacks. */
  exported(name: string): unknown {
    const outputs = Object.values(section(this.template, 'Outputs'));
    this.around.budget.spend(outputs.length / 10);
    const output = outputs.find((candidate) => section(candidate, 'Export')['Name'] === name);
    return isRecord(output) ? this.resolve(output['Value']) : undefined;
  }

  private call(name: string, argument: unknown): unknown {
    switch (name) {
      case 'Ref':
        return this.reference(String(this.resolve(argument)));
      case 'Condition':
        return this.holds(argument);
      case 'Fn::GetAtt':
        return this.attribute(
          Array.isArray(argument) ? argument.map((part) => this.resolve(part)).join('.') : String(argument),
        );
      case 'Fn::Sub':
        return this.substitute(argument);
      case 'Fn::If': {
        const [condition, holds, fails] = list(name, argument, 3);
        return this.resolve(this.holds(condition) ? holds : fails);
      }
      case 'Fn::ImportValue': {
        const exported = String(this.resolve(argument));
        return this.around.open.get(exported) ?? this.around.imported?.(exported) ?? this.around.open.ask(exported);
      }
      case 'Fn::FindInMap':
        return this.find(list(name, argument, 3));
      default: {
        const result = this.compute(name, this.resolve(argument));
        this.around.budget.spend(0, typeof result === 'string' ? result.length : 0);
        return result;
      }
    }
  }

  /** The functions that need nothing but their arguments. */
  private compute(name: string, argument: unknown): unknown {
    switch (name) {
      case 'Fn::Join': {
        const [separator, parts] = list(name, argument, 2);
        const strings = [parts].flat();
        this.around.budget.spend(0, strings.length * String(separator).length);
        return strings.join(String(separator ?? ''));
      }
      case 'Fn::Split': {
        const [separator, text] = list(name, argument, 2);
        this.around.budget.spend(String(text).length / 2);
        return String(text).split(String(separator));
      }
      case 'Fn::Select': {
        const [place, from] = list(name, argument, 2);
        return (Array.isArray(from) ? from : String(from).split(','))[Number(place)];
      }
      case 'Fn::Equals': {
        const [one, other] = list(name, argument, 2);
        return String(one ?? '') === String(other ?? '');
      }
      case 'Fn::And':
        return list(name, argument, 1).every(isTrue);
      case 'Fn::Or':
        return list(name, argument, 1).some(isTrue);
      case 'Fn::Not':
        return !isTrue(list(name, argument, 1)[0]);
      case 'Fn::Length':
        return Array.isArray(argument) ? argument.length : 1;
      case 'Fn::ToJsonString':
        return JSON.stringify(argument);
      case 'Fn::Base64':
        return base64(new TextEncoder().encode(String(argument)));
      default:
        throw new Error(`The template uses ${name} in a table, which only AWS can resolve`);
    }
  }

  private reference(name: string): unknown {
    const { region, account, open, stack, passed } = this.around;
    if (name === 'AWS::NoValue') return undefined;
    const given = open.get(name);
    if (given !== undefined) return this.typed(name, given);
    if (name === 'AWS::Region') return region;
    if (name === 'AWS::AccountId') return account;
    if (name === 'AWS::Partition') return 'aws';
    if (name === 'AWS::URLSuffix') return 'amazonaws.com';
    if (name === 'AWS::StackName' && stack !== undefined) return this.resolve(stack);
    if (isRecord(this.parameters[name])) {
      const { Type, Default } = this.parameters[name];
      const value = passed?.(name);
      if (value !== undefined) return this.typed(name, value);
      // The default of these is a name in AWS's parameter store, not the value there.
      if (Default !== undefined && !String(Type).startsWith('AWS::SSM::')) return this.typed(name, this.resolve(Default ?? ''));
    }
    return isTable(this.resources[name]) ? this.nameOf(name) : open.ask(name);
  }

  /**
   * A parameter's value, as a list where it is one.
   *
   * @throws Error for a value that the template does not allow
   */
  private typed(name: string, value: unknown): unknown {
    const { Type, AllowedValues } = section(this.parameters, name);
    const isList = /^(?:CommaDelimitedList|List<)/.test(String(Type));
    const parts = Array.isArray(value) ? value : isList ? String(value).split(',') : [value];
    this.around.budget.spend(parts.length + (Array.isArray(AllowedValues) ? AllowedValues.length / 10 : 0));
    const trimmed = parts.map((part) => (typeof part === 'string' && isList ? part.trim() : part));
    if (Array.isArray(AllowedValues)) {
      const allowed = new Set(AllowedValues.map((part) => String(part ?? '')));
      const other = trimmed.find((part) => !allowed.has(String(part)) && !this.around.open.isMissing(String(part)));
      if (other !== undefined) {
        const choices = [...allowed].join(', ');
        throw new Error(`The template does not allow '${other}' for its parameter ${name}; use one of ${choices}`);
      }
    }
    return isList || Array.isArray(value) ? trimmed : value;
  }

  private attribute(path: string): unknown {
    const [id = '', ...rest] = path.split('.');
    if (isTable(this.resources[id]) && rest.join('.') === 'Arn') {
      const { region, account } = this.around;
      return `arn:aws:dynamodb:${region}:${account}:table/${this.nameOf(id)}`;
    }
    return this.around.open.ask(path);
  }

  private substitute(argument: unknown): string {
    const [text, variables] = Array.isArray(argument) ? argument : [argument, {}];
    const substituted = String(isRecord(text) ? this.resolve(text) : text).replaceAll(
      /\$\{(!?)([^{}]+)\}/g,
      (_, literal: string, given: string) => {
        const name = given.trim();
        if (literal !== '') return `\${${name}}`;
        const isLocal = isRecord(variables) && Object.hasOwn(variables, name);
        const value = String(
          this.resolve(isLocal ? variables[name] : { [name.includes('.') ? 'Fn::GetAtt' : 'Ref']: name }) ?? '',
        );
        this.around.budget.spend(0, value.length);
        return value;
      },
    );
    return String(this.resolve(substituted));
  }

  private find([map, top, second, otherwise]: unknown[]): unknown {
    const names = [map, top, second].map((part) => String(this.resolve(part)));
    let found: unknown = section(this.template, 'Mappings');
    for (const name of names) found = isRecord(found) && Object.hasOwn(found, name) ? found[name] : undefined;
    if (found !== undefined) return this.resolve(found);
    if (isRecord(otherwise) && 'DefaultValue' in otherwise) return this.resolve(otherwise['DefaultValue']);
    return this.around.open.ask(names.join('.'));
  }

  /** Texts may name values that AWS looks up while it makes the stack: `{{resolve:ssm:/shop/stage}}`. */
  private dynamic(text: string): string {
    return text.replaceAll(/\{\{resolve:([^{}]+)\}\}/g, (_, name: string) => String(this.around.open.ask(name)));
  }

  /** The members of a section, those of `Fn::ForEach` written out. */
  private repeated(members: Document): Document {
    const entries = Object.entries(members).flatMap(([name, member]) => {
      if (!name.startsWith('Fn::ForEach::')) return [[name, member] as const];
      const [variable, values, fragment] = list(name, member, 3);
      if (!isRecord(fragment)) throw new Error(`${name} expects a map as its third element`);
      const collection = this.resolve(values);
      return (Array.isArray(collection) ? collection : [collection]).flatMap((value) =>
        Object.entries(this.repeated(filled(fragment, String(variable), String(value), this.around.budget) as Document)),
      );
    });
    return Object.fromEntries(entries);
  }
}

/** A fragment of `Fn::ForEach` with the variable's value in it. */
function filled(fragment: unknown, variable: string, value: string, budget: Budget): unknown {
  const replace = (given: string, placeholder: string, replacement: string): string => {
    const parts = given.split(placeholder);
    budget.spend(0, given.length + (parts.length - 1) * replacement.length);
    return parts.join(replacement);
  };
  budget.spend(0, value.length);
  const alphanumeric = value.replaceAll(/[^A-Za-z0-9]/g, '');
  const text = (given: string): string => replace(replace(given, `\${${variable}}`, value), `&{${variable}}`, alphanumeric);
  const copy = (node: unknown): unknown => {
    budget.spend(1);
    if (typeof node === 'string') return text(node);
    if (Array.isArray(node)) return node.map(copy);
    if (!isRecord(node)) return node;
    if (node['Ref'] === variable) return value;
    return Object.fromEntries(Object.entries(node).map(([name, member]) => [text(name), copy(member)]));
  };
  return copy(fragment);
}

function list(name: string, argument: unknown, least: number): unknown[] {
  if (Array.isArray(argument) && argument.length >= least) return argument;
  throw new Error(`${name} expects a list of ${least}, not ${JSON.stringify(argument)}`);
}
