// Decides which examples of a page can run in a browser. "Examples" in CONTRIBUTING.md has the conventions.

import { PACKAGES } from '../runtime/packages.js';

export interface Block {
  readonly id: number;
  /** The anchor of the heading above it. */
  readonly section: string;
  readonly language: string;
  readonly file?: string;
  readonly code: string;
}

export interface Program {
  readonly parts: readonly Block[];
  /** The named blocks that it imports. */
  readonly imports: readonly Block[];
  readonly usesReadme: boolean;
}

const EXPECTED_OUTPUT = /console\.log\(.*\) {3}\/\/ /;
/** The file system, the network, and globals that a worker lacks. */
const NEEDS_HOST =
  /\bdirectory *[:,}]|(?<![.\w])(?:(?:process|Buffer|Deno|Bun|document|window)\.\w|fetch\(|new (?:EventSource|WebSocket))/;

const codeOf = (blocks: readonly Block[]) => blocks.map(({ code }) => code.replace(/(?:^| )\/\/ .*/gm, '')).join('');

const specifiersOf = (code: string) => Array.from(code.matchAll(/\b(?:from |import[ (])'([^']+)'/g), ([, name]) => name);

const isUndeclared = (name: string, code: string) =>
  new RegExp(`\\b${name}\\b`).test(code) &&
  !new RegExp(`^(?:export )?(?:const|let|import) [^=\\n]*\\b${name}\\b`, 'm').test(code);

function programOf(parts: Block[], page: readonly Block[]): Program | undefined {
  const own = codeOf(parts);
  const imports = page.filter(({ file }) => file !== undefined && specifiersOf(own).includes(`./${file}`));
  const all = own + codeOf(imports);
  const available = [...PACKAGES, ...imports.map(({ file }) => `./${file}`)];
  if (!parts.some(({ code }) => EXPECTED_OUTPUT.test(code))) return undefined;
  if (NEEDS_HOST.test(all) || specifiersOf(all).some((name) => !available.includes(name))) return undefined;
  return { parts, imports, usesReadme: ['db', 'doc', 'Snowglobe'].some((name) => isUndeclared(name, own)) };
}

export function runnablePrograms(page: readonly Block[]): Program[] {
  const groups = new Map<string, Block[]>();
  for (const block of page.filter(({ language, file }) => /^[jt]s$/.test(language) && file === undefined)) {
    const key = `${block.section} ${block.language}`;
    groups.set(key, [...(groups.get(key) ?? []), block]);
  }
  return [...groups.values()].flatMap((parts) => programOf(parts, page) ?? []);
}
